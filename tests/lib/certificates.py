"""Test certificates, made with openssl: a private authority and the certificates that it signs."""
import subprocess
import time


def openssl(*words):
    subprocess.run(["openssl", *map(str, words)], check=True, capture_output=True)


class Authority:
    def __init__(self, folder, name="authority", above=None):
        """`above` is the Authority that signs this one. Without it, this is a root."""
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self.name = folder, name
        self.file, self._key = folder / f"{name}.pem", folder / f"{name}.key"
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                "-keyout", self._key, "-out", self.file, "-subj", f"/CN={name}", "-days", 30,
                "-addext", "keyUsage=critical,keyCertSign,cRLSign",
                *(["-CA", above.file, "-CAkey", above._key] if above else []))

    def sign(self, name, hosts="IP:127.0.0.1,DNS:localhost", days=30, before="", uses=None):
        """Returns a PEM file with certificate and key. The file is replaced atomically. `before`
        has the subject's other parts, such as /O=Acme, and `uses` its extended key usage."""
        asked, key, signed = (self.folder / f"{name}.{end}" for end in ("csr", "key", "crt"))
        openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                "-keyout", key, "-out", asked, "-subj", f"{before}/CN={name}",
                "-addext", f"subjectAltName={hosts}",
                *(["-addext", f"extendedKeyUsage={uses}"] if uses else []))
        openssl("x509", "-req", "-in", asked, "-CA", self.file, "-CAkey", self._key, "-days", days,
                "-copy_extensions", "copy", "-out", signed)
        both, made = self.folder / f"{name}.pem", self.folder / f"{name}.new"
        made.write_text(signed.read_text() + key.read_text())
        made.rename(both)
        return both

    def _ca(self, *words):
        """Runs `openssl ca`, which alone can set dates and revoke."""
        index, settings = (self.folder / f"{self.name}.{end}" for end in ("index", "cnf"))
        index.touch()
        settings.write_text(
            f"[ca]\ndefault_ca=own\n[own]\ndatabase={index}\nnew_certs_dir={self.folder}\n"
            "default_md=sha256\npolicy=any\nrand_serial=yes\nunique_subject=no\n"
            "copy_extensions=copy\n[any]\ncommonName=supplied\n")
        openssl("ca", "-batch", "-config", settings, "-cert", self.file, "-keyfile", self._key,
                *words)

    def sign_for(self, name, from_s, until_s):
        """Like sign(), for the time between these seconds from now."""
        both = self.sign(name)
        start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + seconds))
                      for seconds in (from_s, until_s))
        self._ca("-in", both.with_suffix(".csr"), "-out", both, "-notext", "-startdate", start,
                 "-enddate", end)
        both.write_text(both.read_text() + both.with_suffix(".key").read_text())
        return both

    def revoke(self, *certificates, current=False):
        """Returns a file with all that this authority has revoked, by default outdated."""
        for certificate in certificates:
            self._ca("-revoke", certificate)
        made = self.folder / f"{self.name}.crl"
        self._ca("-gencrl", "-crl_lastupdate", "200101000000Z", "-crl_nextupdate",
                 "491231000000Z" if current else "200102000000Z", "-out", made)
        return made


def to_pkcs12(pem, password):
    made = pem.with_suffix(".p12")
    openssl("pkcs12", "-export", "-in", pem, "-out", made, "-passout", f"pass:{password}")
    return made
