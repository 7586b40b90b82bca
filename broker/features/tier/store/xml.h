/* Finds elements in the answers of S3 and STS. They have no namespace prefixes, comments or CDATA,
 * and no element inside one of the same name. Pure. */
#pragma once

#include "proto/base/buffer.h"

/* Returns what is inside the next element of this name, and takes all up to its end off `rest`.
 * Null if there is none, or if it does not end. */
struct slice xml_next(struct slice *rest, const char *name);
/* The same for the first such element. */
struct slice xml_find(struct slice xml, const char *name);
/* Writes the first such element's text, with entities replaced. Returns false, and writes "", if
 * there is none, if it does not fit, or if it is not printable ASCII. */
bool xml_text(struct slice xml, const char *name, char *out, size_t size);
