"""An administrator who gives rights and takes them away, and clients that log in with them."""
import base64
import functools
import hashlib
import hmac
import time
from collections.abc import Callable
from struct import pack

from . import errors
from .admins import METADATA, NO_CONTROLLER, metadata_names
from .client import REQUEST_S, Client, Shared
from .history import Access, Attempt, Change, Login, Right, Rights
from .readers import FETCH, fetch_body, fetch_result
from .sessions import Session, Want
from .wire import (Api, Connection, Lost, Reader, array, blob, compact_array, compact_blob,
                   compact_string, string)

SASL_HANDSHAKE = Api("SaslHandshake", 17, 1)
SASL_AUTHENTICATE = Api("SaslAuthenticate", 36, 1)
CREATE_ACLS = Api("CreateAcls", 30, 1)
DELETE_ACLS = Api("DeleteAcls", 31, 1)
ALTER_USERS = Api("AlterUserScramCredentials", 51, 0, True)
LOGIN_PORT = 9093  # of a SASL_PLAINTEXT listener, on the host of each broker
LOGIN_SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256,PLAIN",
    "sasl.plain.without.tls.allowed": "true",
}
TOPIC = "idempotent"
SHA_256, ITERATIONS, SALT = 1, 4096, b"the salt of all users"
BARRIER_S = 2.0  # a broker waits no longer for the others to have a change
RECENT = 8  # so many logins are tried; the oldest has ended longer ago than any broker may lag


@functools.cache
def _salted(password: str) -> bytes:
    return hashlib.pbkdf2_hmac("sha256", password.encode(), SALT, ITERATIONS)


def _scram_proof(password: str, said: bytes) -> bytes:
    key = hmac.digest(_salted(password), b"Client Key", "sha256")
    signature = hmac.digest(hashlib.sha256(key).digest(), said, "sha256")
    return base64.b64encode(bytes(a ^ b for a, b in zip(key, signature)))


def _acl(user: str) -> bytes:
    """Allows it to read the topic. The filter that matches this ACL has the same bytes."""
    return array([b"\2" + string(TOPIC) + b"\3" + string(f"User:{user}") + string("*") + b"\3\3"])


def _acl_error(answer: Reader) -> int:
    return answer.number(">8xh")


def _user_error(answer: Reader) -> int:
    answer.take(">i"), answer.size(), answer.string()
    return answer.number(">h")


class Warden(Client):
    """Gives one user after the other a password and an ACL. Then it changes or removes some. A
    request without an answer may take effect later, so what such a one gave is never taken away."""

    def __init__(self, shared: Shared, rights: Rights) -> None:
        super().__init__(shared, "warden")
        self.rights = rights

    def work(self) -> None:
        while not self.shared.is_ending:
            user, acl = f"user{len(self.rights.logins)}", Right()
            login = self._set_password(user, acl, Right())
            is_acl_settled = self._change(CREATE_ACLS, _acl(user), _acl_error, acl, Right())
            self.pause(self.rng.uniform(1, 2))
            if login and self.takes_chance(0.4):
                login = self._set_password(user, acl, login.password)
                self.pause(self.rng.uniform(1, 2))
            if is_acl_settled and self.takes_chance(0.4):
                self._change(DELETE_ACLS, _acl(user), _acl_error, Right(), acl)
            elif login and self.takes_chance(0.6):
                body = compact_array([compact_string(user) + pack(">b", SHA_256)])
                self._change(ALTER_USERS, body + compact_array([]), _user_error, Right(),
                             login.password)

    def _set_password(self, user: str, acl: Right, old: Right) -> Login | None:
        """Returns the login, unless a request had no answer."""
        login = Login(user, f"secret {len(self.rights.logins)}", Right(), acl)
        self.rights.logins.append(login)
        body = compact_array([]) + compact_array([
            compact_string(user) + pack(">bi", SHA_256, ITERATIONS) + compact_blob(SALT)
            + compact_blob(_salted(login.secret))])
        return login if self._change(ALTER_USERS, body, _user_error, login.password, old) else None

    def _change(self, api: Api, body: bytes, parse: Callable[[Reader], int], given: Right,
                taken: Right) -> bool:
        """Repeats the request until it is acknowledged. Returns whether the first one was."""
        given.given = taken.taken = Change(time.monotonic())
        is_first = True
        while not (change := self._try(api, body, parse, is_first)):
            is_first = False
            self.back_off()
        given.given = taken.taken = change._replace(sent_at=given.given.sent_at)
        self.failures = 0
        self.count("changes of rights")
        return is_first

    def _try(self, api: Api, body: bytes, parse: Callable[[Reader], int],
             is_first: bool) -> Change | None:
        broker, before = self._some_broker()
        sent_at = time.monotonic()
        try:
            error = parse(self.call(broker, api, body))
        except Lost:
            return None
        acked_at = time.monotonic()
        if error == errors.RESOURCE_NOT_FOUND and not is_first:
            return Change(sent_at, acked_at, broker)
        self.expect(api, broker, error, NO_CONTROLLER)
        if error:
            return None
        has_waited = is_first and acked_at - sent_at < BARRIER_S
        after = self._listed(broker) if has_waited else []
        return Change(sent_at, acked_at, broker, tuple(n for n in before if n in after))

    def _some_broker(self) -> tuple[int, list[int]]:
        """Returns one that answers, and those that it counts as alive."""
        while not (listed := self._listed(broker := self.rng.choice(self.shared.answering()))):
            self.back_off()
        return broker, listed

    def _listed(self, broker: int) -> list[int]:
        try:
            return metadata_names(self.call(broker, METADATA, array([]), timeout_s=1))[0]
        except Lost:
            return []


class Guest(Client):
    """Reads from one broker with the recent logins, valid or not. Most connections stay open."""

    def __init__(self, shared: Shared, rights: Rights, broker: int) -> None:
        super().__init__(shared, f"guest of broker {broker}")
        self.rights, self.broker = rights, broker
        self.open: dict[str, Connection] = {}  # by the secret

    def work(self) -> None:
        try:
            self.visit()
        finally:
            for connection in self.open.values():
                connection.close()

    def visit(self) -> None:
        while not self.shared.is_ending:
            self.pause(self.rng.uniform(0.2, 0.6))
            if logins := self.rights.logins[-self.rng.choice((1, 2, RECENT)):]:
                self.attempt(self.rng.choice(logins))

    def attempt(self, login: Login) -> Access | None:
        """Returns None if the broker does not answer, or closes the connection."""
        sent_at, (host, _) = time.monotonic(), self.shared.brokers[self.broker]
        connection = self.open.pop(login.secret, None)
        access: Access | None = None
        try:
            if connection and (connection.has_ended() or self.takes_chance(0.1)):
                connection.close()
                connection = None
            if not connection:
                connection = Connection((host, LOGIN_PORT), self.name)
                access = None if self._log_in(connection, login) else "no login"
            access = access or self._read(connection)
        except Lost:
            self.last_trouble = f"it got no answer as {login.user}"
        if access:
            self.rights.attempts.append(Attempt(login, self.broker, access, sent_at,
                                                time.monotonic()))
            self.count(f"guests: {access}")
        if connection and access in (None, "no login"):
            connection.close()
        elif connection:
            self.open[login.secret] = connection
        return access

    def _ask(self, connection: Connection, api: Api, body: bytes) -> Reader:
        due = time.monotonic() + REQUEST_S

        def on_silence() -> None:
            if time.monotonic() > due or self.is_halted:
                raise Lost()

        connection.send(api, body, on_silence)
        return connection.receive(api, on_silence)

    def _authenticate(self, connection: Connection, token: bytes) -> bytes | None:
        answer = self._ask(connection, SASL_AUTHENTICATE, blob(token))
        error, _ = answer.number(">h"), answer.string()
        self.expect(SASL_AUTHENTICATE, self.broker, error, {errors.SASL_AUTHENTICATION_FAILED})
        return None if error else answer.blob()

    def _log_in(self, connection: Connection, login: Login) -> bool:
        mechanism = self.rng.choice(("SCRAM-SHA-256", "SCRAM-SHA-256", "PLAIN"))
        answer = self._ask(connection, SASL_HANDSHAKE, string(mechanism))
        self.expect(SASL_HANDSHAKE, self.broker, answer.number(">h"), ())
        if mechanism == "PLAIN":
            token = f"\0{login.user}\0{login.secret}".encode()
            return self._authenticate(connection, token) is not None
        first = f"n={login.user},r={self.rng.getrandbits(64):x}".encode()
        if (challenge := self._authenticate(connection, b"n,," + first)) is None:
            return False
        last = b"c=biws," + challenge.split(b",")[0]
        proof = _scram_proof(login.secret, b",".join((first, challenge, last)))
        return self._authenticate(connection, last + b",p=" + proof) is not None

    def _read(self, connection: Connection) -> Access:
        """A broker checks the ACLs first, so one without a replica can deny access too."""
        session = Session(epoch=-1)
        wants = {p: Want(-1, p.committed_end) for p in self.shared.topics[TOPIC]}
        body = fetch_body(self.shared, session, wants, 0, False)
        error, _, parts = fetch_result(self.shared, session,
                                       self._ask(connection, FETCH[False], body))
        self.expect(FETCH[False], self.broker, error, ())
        codes = [part.error for part in parts.values()]
        for code in codes:
            self.expect(FETCH[False], self.broker, code, errors.FETCH_AGAIN | {
                errors.OFFSET_OUT_OF_RANGE, errors.TOPIC_AUTHORIZATION_FAILED})
        return ("denied" if errors.TOPIC_AUTHORIZATION_FAILED in codes else
                "served" if 0 in codes else "logged in")


class FinalGuest(Guest):
    """Tries every login, until the broker treats it as the last acknowledged change says."""

    def visit(self) -> None:
        for login in self.rights.logins:
            while (access := self.attempt(login)) not in login.outcomes():
                if access:
                    self.last_trouble = f"{login} has the result \"{access}\""
                self.back_off()
