"""The client's side of SASL, message by message."""
import base64
import hashlib
import hmac

from raw.wire import Connection, Writer

HANDSHAKE, AUTHENTICATE = 17, 36
FAILED = 58
HASHES = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}
MECHANISMS = ("PLAIN", *HASHES, "OAUTHBEARER")


def handshake(conn: Connection, mechanism: str = "PLAIN", version: int = 1) -> tuple:
    """Returns the error code and the enabled mechanisms."""
    answer = conn.call(HANDSHAKE, version, Writer().string(mechanism).done())
    return answer.i16(), answer.array(answer.string)


def authenticate(conn: Connection, token: bytes, version: int = 1) -> tuple:
    """Returns the error code, the error message and the server's token."""
    answer = conn.call(AUTHENTICATE, version, Writer().bytes(token).done())
    return answer.i16(), answer.string(), answer.bytes()


def escaped(name: str) -> str:
    return name.replace("=", "=3D").replace(",", "=2C")


def scram(conn: Connection, digest: str, header: str, user: str, password: str, *,
          extensions: str = "", nonce: str = "{}") -> int:
    """Returns the error code. `nonce` is a format string for the nonce of the final message."""
    first = f"n={escaped(user)},r=own-nonce{extensions}"
    error, _, challenge = authenticate(conn, (header + first).encode())
    if error:
        return error
    told = dict(part.split("=", 1) for part in challenge.decode().split(","))
    salted = hashlib.pbkdf2_hmac(digest, password.encode(), base64.b64decode(told["s"]),
                                 int(told["i"]))
    last = f"c={base64.b64encode(header.encode()).decode()},r={nonce.format(told['r'])}"
    course = f"{first},{challenge.decode()},{last}".encode()
    key = hmac.digest(salted, b"Client Key", digest)
    signature = hmac.digest(hashlib.new(digest, key).digest(), course, digest)
    proof = bytes(a ^ b for a, b in zip(key, signature))
    error, _, end = authenticate(conn, last.encode() + b",p=" + base64.b64encode(proof))
    expected = hmac.digest(hmac.digest(salted, b"Server Key", digest), course, digest)
    assert error or end == b"v=" + base64.b64encode(expected)
    return error


def log_in(conn: Connection, mechanism: str, user: str, secret: str, authzid: str = "",
           **for_scram: str) -> int:
    """Returns the error code. `secret` is a password or a web token."""
    assert handshake(conn, mechanism)[0] == 0
    header = f"n,a={escaped(authzid)}," if authzid else "n,,"
    if mechanism == "PLAIN":
        return authenticate(conn, f"{authzid}\0{user}\0{secret}".encode())[0]
    if mechanism == "OAUTHBEARER":
        return authenticate(conn, f"{header}\1auth=Bearer {secret}\1\1".encode())[0]
    return scram(conn, HASHES[mechanism], header, user, secret, **for_scram)
