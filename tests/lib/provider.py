"""An identity provider on loopback that speaks OpenID Connect, and a proxy on loopback."""
import base64
import contextlib
import hashlib
import http.server
import json
import secrets
import select
import socket
import threading
import urllib.parse

from tokens import Issuer, encode

CLIENT, SECRET = "the console", "a secret: with +signs&"


class Quiet(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer(self, status, body=None, **headers):
        data = json.dumps(body).encode()
        self.send_response(status)
        for name, value in {"Content-Length": len(data), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)


@contextlib.contextmanager
def serving(server):
    with server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


class Endpoints(Quiet):
    def do_GET(self):
        p, url = self.server, urllib.parse.urlsplit(self.path)
        asked = dict(urllib.parse.parse_qsl(url.query))
        if url.path == "/realm/.well-known/openid-configuration":
            self.answer(200, {"issuer": p.url, "authorization_endpoint": f"{p.url}/auth?tenant=1",
                              "token_endpoint": f"{p.url}/token"})
        elif url.path == "/realm/moved":
            self.answer(302, Location=p.moved_to)
        elif url.path == "/realm/keys":
            self.answer(200, {"keys": p.issuer.known})
        elif url.path == "/realm/auth":
            self.answer(302, Location=f"{asked['redirect_uri']}?" + urllib.parse.urlencode(
                p.authorize(self.path)))
        else:
            self.answer(404)

    def do_POST(self):
        p = self.server
        form = dict(urllib.parse.parse_qsl(
            self.rfile.read(int(self.headers["Content-Length"])).decode()))
        login = base64.b64decode(self.headers.get("Authorization", "Basic ")[6:]).decode()
        if form["grant_type"] == "client_credentials":
            self.grant(login, form.get("scope", ""))
            return
        client = [urllib.parse.unquote_plus(part) for part in login.split(":")] if login else \
            [form.get("client_id"), None]
        asked = p.codes.pop(form["code"], None)
        proof = encode(hashlib.sha256(form["code_verifier"].encode()).digest()).decode()
        if client != [CLIENT, p.secret]:
            self.answer(401, {"error": "invalid_client"})
        elif not asked or (asked["code_challenge"], asked["redirect_uri"]) != \
                (proof, form["redirect_uri"]) or form["grant_type"] != "authorization_code":
            self.answer(400, {"error": "invalid_grant"})
        else:
            identity = {"aud": CLIENT, "nonce": asked["nonce"], **p.id_claims}
            self.answer(200, {"token_type": "Bearer", "id_token": p.token("00u1", **identity),
                              "access_token": p.token(p.user, **p.claims)})

    def grant(self, login, scope):
        """The scopes become the token's groups."""
        p = self.server
        if login != f"robot:{SECRET}":
            self.answer(401, {"error": "invalid_client"})
            return
        p.granted += 1
        self.answer(200, {"access_token": p.token("robot", p.life_s, groups=scope.split()),
                          "expires_in": p.life_s})


class Provider(http.server.ThreadingHTTPServer):
    """It logs `user` in without asking. `claims` and `id_claims` change that login's tokens."""

    def __init__(self, folder, tls=None, secret=SECRET):
        super().__init__(("127.0.0.1", 0), Endpoints)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}/realm"
        self.issuer, self.secret, self.codes = Issuer(folder), secret, {}
        self.user, self.claims, self.id_claims = "alice", {}, {}
        self.granted, self.life_s = 0, 600  # of tokens for the client "robot"
        self.moved_to = f"{self.url}/keys"

    def settings(self):
        return {**self.issuer.settings(), "sasl.oauthbearer.expected.issuer": self.url,
                "sasl.oauthbearer.jwks.endpoint.url": f"{self.url}/moved",
                "http.oidc.client.id": CLIENT, "http.oidc.client.secret": self.secret or ""}

    def token(self, user, seconds=600, **claims):
        return self.issuer.token(user, seconds, **{"iss": self.url, **claims})

    def authorize(self, url):
        """Returns the query with which a browser that opens this address comes back."""
        asked = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(url).query))
        assert (asked["tenant"], asked["response_type"], asked["client_id"], asked["scope"],
                asked["code_challenge_method"]) == ("1", "code", CLIENT, "openid profile", "S256")
        if self.user is None:
            return {"state": asked["state"], "error": "access_denied"}
        code = secrets.token_urlsafe() + "/+ &"
        self.codes[code] = asked
        return {"state": asked["state"], "code": code}


class Tunnels(Quiet):
    def do_CONNECT(self):
        self.server.asked.append((self.path, self.headers["Proxy-Authorization"]))
        with socket.create_connection(("127.0.0.1", int(self.path.split(":")[1]))) as far:
            self.send_response(200)
            self.end_headers()
            others = {far: self.connection, self.connection: far}
            with contextlib.suppress(OSError):
                while data := (ready := select.select(list(others), [], [])[0][0]).recv(65536):
                    others[ready].sendall(data)


class Proxy(http.server.ThreadingHTTPServer):
    """`asked` has the target and the login of each tunnel. All tunnels lead to loopback."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Tunnels)
        self.asked = []
