/*
 * How `consume -f` prints a record: kcat's tokens, and some of rpk's. Pure.
 *
 *   %s %k   value, key       %S %K   their sizes, -1 for null     %R   value's size in 4 bytes
 *   %t %p %o                 topic, partition, offset             %T   time in ms
 *   %h                       headers as name=value,...            %%   a percent sign
 *   %v %e                    value, leader epoch                  %d   time, as in RFC 3339
 *   %D                       which delivery of a share group this is
 *   %d{strftime[%H:%M]}      time in another form, in UTC
 *   {hex} {base64} {json}    behind %s, %v or %k: the bytes in this form
 *   %h{%k=%v }               each header in this form
 *   \n \r \t \xNN            characters
 */
#pragma once

#include "proto/base/buffer.h"
#include "proto/base/vec.h"

/* A record as it is printed. */
struct shown {
    struct slice topic;
    int32_t partition, leader_epoch, broker;
    int32_t delivery; /* of a share group, from 1 on; else 0 */
    int64_t offset, timestamp;
    bool log_append_time;
    struct slice key, value;
    struct slice headers;                  /* as in struct record */
    struct slice key_schema, value_schema; /* not empty: the part is JSON, decoded by this schema */
    struct slice key_message, value_message; /* not empty: the name of its Protobuf message */
};

struct format_part {
    char token;    /* '"': text */
    char encoding; /* 0, 'h'ex, 'b'ase64, 'j'son */
    char *text;    /* text, a form of strftime, or the form of a header */
    size_t text_size;
};

struct records_format {
    VEC(struct format_part) parts;
    const char *null; /* what null and empty values are printed as */
    bool show;        /* bytes of records must not control the terminal */
};

/* Replaces \n, \t, \xNN and so on. Returns the size; the text gets shorter. */
size_t escapes_replace(char *text);

/* 0, or -EINVAL with the wrong token in *wrong. */
[[nodiscard]] int format_read(struct records_format *f, const char *text, char *wrong);
void format_deinit(struct records_format *f);
void format_write(const struct records_format *f, const struct shown *r, struct buffer *out);
/* kcat's envelope (-J), on one line. */
void format_write_envelope(const struct shown *r, struct buffer *out);
/* This program's form (--json), which `produce --json` reads. */
void format_write_json(const struct shown *r, struct buffer *out);
