/* Ends a user's tokens. */
#include "broker/handlers/access/user_tokens.h"

#include "broker/self.h"
#include "coord/image/image_access.h"
#include "coord/metadata/command.h"

/* A user knows the password of a token that it asked for, whoever owns the token. */
void user_tokens_end(struct request *req, struct submissions *all, struct slice user,
                     request_submitted *done, void *arg)
{
    int count;
    const struct image_token *tokens = image_tokens(req->image, &count);
    FOR_EACH (token, tokens, count) {
        if (!slice_equal(token->owner, user) && !slice_equal(token->requester, user))
            continue;
        struct expire_token end = {
            .id = token->id, .expiry_ms = -1, .time_ms = self_wall_ms(req->parts->self)};
        submissions_add_custom(req, all, COMMAND(expire_token, &end), done, arg);
    }
}
