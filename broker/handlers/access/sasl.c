/* SaslHandshake, SaslAuthenticate. */
#include "broker/core/requests/login.h"
#include "broker/core/requests/request.h"

HANDLER(sasl_handshake)
{
    thread_assert(&NET);
    login_handshake(req, in, out);
}

HANDLER(sasl_authenticate)
{
    thread_assert(&NET);
    login_authenticate(req, in, out);
}
