"""What OpenSSL refuses in FIPS mode ends a login or a command, and never a node."""
import pathlib
import subprocess

import pytest

from commands import BINARY
from guarded import Guarded
from messages import ask
from raw import sasl

DELEGATION_TOKEN_AUTH_DISABLED, SASL_AUTHENTICATION_FAILED = 61, 58


@pytest.fixture(scope="module")
def strict(tmp_path_factory):
    library = tmp_path_factory.mktemp("fips") / "short.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library,
                    pathlib.Path(__file__).with_name("short_secrets.c")], check=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(library))
        patch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
        yield


@pytest.fixture(scope="module")
def node(strict, make_shared):
    return Guarded(make_shared(0, delegation_token_secret_key="short"))


def add_user(node, name, password):
    return subprocess.run([BINARY, "user", "create", name, "-b",
                           node.address("CONTROLLER")], input=password, capture_output=True,
                          text=True, check=False)


def test_a_mistyped_login_is_refused(node):
    assert add_user(node, "carol", "password-of-carol").returncode == 0
    for user, password, error in [("nobody", "long-enough", SASL_AUTHENTICATION_FAILED),
                                  ("carol", "short", SASL_AUTHENTICATION_FAILED),
                                  ("carol", "password-of-carol", 0)]:
        with node.connect() as conn:
            assert sasl.log_in(conn, "PLAIN", user, password) == error


def test_a_short_new_password_is_refused_with_the_reason(node):
    done = add_user(node, "dave", "short")
    assert done.returncode > 0 and "FIPS" in done.stderr


def test_a_short_secret_makes_no_tokens(node):
    with node.as_user("alice") as conn:
        answer = ask(conn, "CreateDelegationToken", 3, max_lifetime_ms=-1)
    assert answer["error_code"] == DELEGATION_TOKEN_AUTH_DISABLED
