/* Calls OpenSSL. */
#include "broker/features/tier/store/seal.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/rng.h"

constexpr int FORMAT = 1;
constexpr int HEAD_SIZE = 17;
constexpr int TAG_SIZE = 16;
constexpr int KEY_SIZE = 32;
constexpr int NONCE_SIZE = 12;
constexpr int ITERATIONS = 100000;
constexpr int BLOCK_BYTES = 256 << 10;

struct span {
    struct fs_file file;
    int64_t position;
};

/* Returns NULL if OpenSSL refuses the secret. */
static EVP_CIPHER_CTX *cipher_new(const char *secret, const uint8_t head[HEAD_SIZE], bool encrypts)
{
    uint8_t made[KEY_SIZE + NONCE_SIZE];
    if (PKCS5_PBKDF2_HMAC(secret, -1, head, HEAD_SIZE, ITERATIONS, EVP_sha512(), sizeof(made),
                          made) != 1) {
        ERR_clear_error();
        return nullptr;
    }
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    CHECK(EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), nullptr, made, made + KEY_SIZE, encrypts) ==
          1);
    OPENSSL_cleanse(made, sizeof(made));
    return cipher;
}

static int pass(EVP_CIPHER_CTX *cipher, struct span from, struct span to, int64_t size)
{
    uint8_t *block = mem_alloc(BLOCK_BYTES);
    int err = 0, made;
    for (int64_t at = 0; err == 0 && at < size; at += BLOCK_BYTES) {
        int64_t wanted = MIN(size - at, (int64_t)BLOCK_BYTES);
        int64_t got = fs_real.read(nullptr, from.file, block, (size_t)wanted, from.position + at);
        if (got != wanted || EVP_CipherUpdate(cipher, block, &made, block, (int)got) != 1)
            err = got < 0 ? (int)got : -EIO;
        else
            err = fs_write_at(&fs_real, to.file, block, (size_t)got, to.position + at);
    }
    free(block);
    return err;
}

int64_t seal_close(const char *secret, struct fs_file from, struct fs_file to)
{
    uint8_t head[HEAD_SIZE] = {FORMAT}, tag[TAG_SIZE];
    int64_t size = fs_real.size(nullptr, from);
    int none;
    rng_system_bytes(head + 1, HEAD_SIZE - 1);
    EVP_CIPHER_CTX *cipher = cipher_new(secret, head, true);
    if (cipher == nullptr)
        return -EKEYREJECTED;
    int err = size < 0 ? (int)size : fs_write_at(&fs_real, to, head, HEAD_SIZE, 0);
    if (err == 0)
        err = pass(cipher, (struct span){from, 0}, (struct span){to, HEAD_SIZE}, size);
    CHECK(EVP_CipherFinal_ex(cipher, tag, &none) == 1 &&
          EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_GET_TAG, TAG_SIZE, tag) == 1);
    EVP_CIPHER_CTX_free(cipher);
    if (err == 0)
        err = fs_write_at(&fs_real, to, tag, TAG_SIZE, HEAD_SIZE + size);
    return err != 0 ? err : HEAD_SIZE + size + TAG_SIZE;
}

int64_t seal_open(const char *secret, struct fs_file from, struct fs_file to)
{
    uint8_t head[HEAD_SIZE], tag[TAG_SIZE];
    int64_t size = fs_real.size(nullptr, from) - HEAD_SIZE - TAG_SIZE;
    int none;
    if (size < 0 || fs_real.read(nullptr, from, head, HEAD_SIZE, 0) != HEAD_SIZE ||
        fs_real.read(nullptr, from, tag, TAG_SIZE, HEAD_SIZE + size) != TAG_SIZE)
        return -EBADMSG;
    EVP_CIPHER_CTX *cipher = cipher_new(secret, head, false);
    if (cipher == nullptr)
        return -EKEYREJECTED;
    int err = pass(cipher, (struct span){from, HEAD_SIZE}, (struct span){to, 0}, size);
    if (err == 0 && (EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_SET_TAG, TAG_SIZE, tag) != 1 ||
                     EVP_CipherFinal_ex(cipher, tag, &none) != 1))
        err = -EBADMSG;
    EVP_CIPHER_CTX_free(cipher);
    return err != 0 ? err : size;
}

int64_t seal_file(int64_t (*how)(const char *, struct fs_file, struct fs_file), const char *secret,
                  const char *from, const char *to)
{
    int source = open(from, O_RDONLY | O_CLOEXEC);
    if (source < 0)
        return -errno;
    int target = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int64_t size =
        target < 0 ? -errno : how(secret, (struct fs_file){source}, (struct fs_file){target});
    if (target >= 0)
        close(target);
    close(source);
    return size;
}
