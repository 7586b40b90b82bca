/* See text_file.h. */
#include "proto/text/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/utf8.h"

constexpr int FILE_BYTES_MAX = 64 << 20;
constexpr int READ_BYTES = 64 << 10;

static void from_utf16(struct slice s, bool little, struct buffer *out)
{
    uint32_t high = 0;
    for (size_t i = 0; i + 1 < s.size; i += 2) {
        uint32_t unit =
            (uint32_t)(little ? s.data[i] | s.data[i + 1] << 8 : s.data[i] << 8 | s.data[i + 1]);
        if (unit >= 0xd800 && unit < 0xdc00) {
            high = unit;
            continue;
        }
        if (high != 0 && unit >= 0xdc00 && unit < 0xe000)
            unit = 0x10000 + ((high - 0xd800) << 10) + (unit - 0xdc00);
        utf8_add(out, unit);
        high = 0;
    }
}

static bool begins(struct slice s, const char *mark, size_t size)
{
    return s.size >= size && memcmp(s.data, mark, size) == 0;
}

const char *text_decode(struct slice bytes, struct buffer *out)
{
    *out = (struct buffer){0};
    if (begins(bytes, "\xff\xfe\0\0", 4) || begins(bytes, "\0\0\xfe\xff", 4))
        return "it is UTF-32; save it as UTF-8";
    bool marked = begins(bytes, "\xff\xfe", 2) || begins(bytes, "\xfe\xff", 2);
    size_t skipped = marked ? 2 : begins(bytes, "\xef\xbb\xbf", 3) ? 3 : 0;
    struct slice text = slice_of(bytes.data + skipped, bytes.size - skipped);
    /* In UTF-16 each second byte of a line such as "node.id=1" is zero. */
    bool little = marked ? bytes.data[0] == 0xff : text.size > 1 && text.data[1] == 0;
    bool big = marked ? !little : text.size > 1 && text.data[0] == 0;
    buffer_reserve(out, 2 * text.size + 1); /* growing would leave copies of a secret behind */
    if (little || big) {
        from_utf16(text, little, out);
    } else if (utf8_is_valid(text)) {
        buffer_append_slice(out, text);
    } else {
        for (size_t i = 0; i < text.size; i++)
            utf8_add(out, text.data[i]);
    }
    out->data[out->size] = '\0';
    if (strlen((const char *)out->data) == out->size)
        return nullptr;
    text_wipe(out);
    return "it is not a text file";
}

void text_wipe(struct buffer *text)
{
    if (text->size > 0)
        explicit_bzero(text->data, text->size);
    buffer_deinit(text);
}

const char *text_file_bytes(const char *path, struct buffer *out)
{
    *out = (struct buffer){0};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return strerror(errno);
    ssize_t got;
    buffer_reserve(out, 4 * READ_BYTES); /* a file with a key fits without growing */
    do {
        got = read(fd, buffer_reserve(out, READ_BYTES), READ_BYTES);
        out->size += got > 0 ? (size_t)got : 0;
    } while (got > 0 ? out->size <= FILE_BYTES_MAX : got < 0 && errno == EINTR);
    const char *error = got < 0 ? strerror(errno) : got > 0 ? "it is larger than 64 MiB" : nullptr;
    close(fd);
    if (error != nullptr)
        text_wipe(out);
    return error;
}

const char *text_file_read(const char *path, struct buffer *out)
{
    const char *error = text_file_bytes(path, out);
    struct buffer bytes = *out;
    if (error == nullptr)
        error = text_decode(buffer_slice(&bytes), out);
    text_wipe(&bytes);
    return error;
}

bool text_next_line(struct slice *rest, struct slice *line)
{
    size_t end = 0;
    if (rest->size == 0)
        return false;
    while (end < rest->size && rest->data[end] != '\n' && rest->data[end] != '\r')
        end++;
    *line = slice_of(rest->data, end);
    end += begins(slice_of(rest->data + end, rest->size - end), "\r\n", 2) ? 2 : end < rest->size;
    *rest = slice_of(rest->data + end, rest->size - end);
    return true;
}

const char *text_problem_at(int line, const char *problem)
{
    static thread_local char text[128];
    snprintf(text, sizeof(text), "line %d: %.100s", line, problem);
    return text;
}

const char *text_json(struct arena *arena, struct slice text, const struct json **out)
{
    size_t stop;
    int number = 0;
    *out = json_read_until(arena, text, &stop);
    if (*out != nullptr)
        return nullptr;
    text.size = MIN(stop + 1, text.size);
    for (struct slice line; text_next_line(&text, &line);)
        number++;
    return text_problem_at(MAX(number, 1), "it is not valid JSON");
}
