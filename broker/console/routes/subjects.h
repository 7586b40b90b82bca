/* Schemas for the routes that send messages. */
#pragma once

#include "broker/console/call.h"
#include "broker/features/schema_client/records.h"

/* Encodes JSON if the call has key_subject, or value_subject. Returns whether it did. */
bool subject_encode(struct call *c, struct slice topic, enum sr_part part, struct slice *bytes);
