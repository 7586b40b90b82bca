/*
 * The broker writes dead letters for whoever sets them up. So that client needs the rights.
 *
 * A group may read further topics later. So the client is also stored as the letters' owner, and a
 * record is copied only if the owner may read it. The group's RESOURCE_LETTERS_OWNER has a setting
 * for each topic of letters, so that two changes at once cannot give a topic to the wrong owner.
 * Letters have no owner if a super user, a mirror or an older version has set them up.
 */
#pragma once

#include "broker/core/requests/config_change.h"
#include "proto/reason.h"

/* Checks a change of a group's settings. One that names no other topic for the letters, and does
 * not switch copies on, needs no right. ERR_TOPIC_AUTHORIZATION_FAILED with a sentence in
 * reason. */
enum error_code config_check_letters(struct request *req, const struct config_change *c,
                                     struct reason *reason);
/* Encodes the command that has to go before a checked change of a group, if there is one. */
void config_letters_note_owner(struct request *req, const struct config_change *c,
                               struct buffer *command);
/* Whether the owner of the group's letters may read this topic. If not, `owner` gets its name. Any
 * thread. */
bool config_letters_may_copy(const struct config *config, const struct image *img,
                             struct slice group, struct slice topic, struct buffer *owner);
