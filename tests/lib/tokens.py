"""JSON Web Tokens for a test: an issuer with its own key, made with openssl."""
import base64
import json
import subprocess
import time


def openssl(*words, given=None):
    return subprocess.run(["openssl", *map(str, words)], input=given, check=True,
                          capture_output=True).stdout


def encode(data):
    if not isinstance(data, bytes):
        data = json.dumps(data).encode()
    return base64.urlsafe_b64encode(data).rstrip(b"=")


class Issuer:
    def __init__(self, folder):
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self.keys, self.key, self.known = folder, folder / "keys.json", None, []
        self.renew("first")

    def renew(self, key):
        """Signs with a new key from now on. Tokens signed with earlier keys stay valid."""
        self.key = key
        file = self.folder / f"{key}.key"
        openssl("genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048", "-out", file)
        public = openssl("rsa", "-in", file, "-pubout", "-outform", "DER")
        made = self.folder / "keys.new"
        modulus = public[-261:-5]  # the last five bytes encode the exponent
        self.known.append({"kid": key, "kty": "RSA", "e": "AQAB", "n": encode(modulus).decode()})
        made.write_text(json.dumps({"keys": self.known}))
        made.rename(self.keys)

    def settings(self):
        """Returns the settings that make a node trust this issuer."""
        return {"sasl.oauthbearer.jwks.endpoint.url": f"file://{self.keys}",
                "sasl.oauthbearer.expected.issuer": "https://issuer.test",
                "sasl.oauthbearer.expected.audience": "millrace"}

    def token(self, user, seconds=600, **claims):
        now = int(time.time())
        head = {"alg": "RS256", "kid": self.key}
        body = {"iss": "https://issuer.test", "aud": "millrace", "sub": user, "iat": now,
                "exp": now + seconds, **claims}
        text = encode(head) + b"." + encode(body)
        signature = openssl("dgst", "-sha256", "-sign", self.folder / f"{self.key}.key", given=text)
        return (text + b"." + encode(signature)).decode()
