/* Checks the records of one Produce request against the schema registry. */
#pragma once

#include "broker/core/requests/request.h"
#include "broker/features/validation/settings.h"
#include "proto/validate.h"

struct validation;

struct validation *validation_new(struct request *req);
void validation_unref(struct validation *v); /* NULL is allowed */

/* Adds the topic's checks to the rules for one batch. */
void validation_begin(struct validation *v, const struct image_topic *topic,
                      struct validate_rules *rules);
/* Whether that batch has a record that could not be judged. It must then not be appended. */
bool validation_is_unsure(const struct validation *v);

/* If waiting would help with such a record, this parks the request and returns true. The request
 * then begins anew in again(). */
typedef void validation_ready(struct request *req, struct validation *v);
bool validation_await(struct validation *v, validation_ready *again) ON(NET);
