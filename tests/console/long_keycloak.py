"""docs/authentication.md with a real Keycloak. Settings and commands are read from that page."""
import re
import types

import confluent_kafka
import manual
import pytest
from browser import Tab, console_url
from certificates import Authority
from guarded import PASSWORDS, Guarded
from keycloak import keycloak
from millrace_cluster import ROOT
from playwright.sync_api import expect

PAGE = "authentication.md"
AUDIENCE_MAPPER = {
    "name": "audience", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper",
    "config": {"included.custom.audience": "millrace", "access.token.claim": "true"}}


def person(name, *roles):
    return {"username": name, "enabled": True, "realmRoles": roles, "email": f"{name}@acme.test",
            "firstName": name, "lastName": name,
            "credentials": [{"type": "password", "value": f"word-of-{name}"}]}


def realm(console):
    client = {"secret": "its-secret", "protocolMappers": [AUDIENCE_MAPPER]}
    return {"realm": "acme", "enabled": True, "roles": {"realm": [{"name": "billing"}]},
            "clients": [
                {"clientId": "millrace-console", "redirectUris": [console], **client},
                {"clientId": "shop", "serviceAccountsEnabled": True, **client},
                {"clientId": "unmapped", "serviceAccountsEnabled": True, "secret": "its-secret"}],
            "users": [person("kim", "billing"), person("admin"),
                      {"username": "service-account-shop", "serviceAccountClientId": "shop",
                       "enabled": True, "realmRoles": ["billing"]}]}


def settings_below(heading, authority):
    lines = (re.sub(r"\\\n *", "", line).strip() for line in manual.blocks(PAGE, heading)[0])
    return dict(line.replace("/etc/millrace/company-ca.pem", str(authority.file)).split("=", 1)
                for line in lines)


def column_of_keycloak(issuer):
    rows = re.findall(r"^\| `(\S+)` \| `(\S+)` \|", (ROOT / "docs" / PAGE).read_text(), re.M)
    return {f"sasl.oauthbearer.{key}": re.sub("ISSUER|https://HOST/realms/REALM", issuer, value)
            for key, value in rows}


@pytest.fixture(name="site", scope="module")
def _site(make_shared, tmp_path_factory):
    folder, cluster = tmp_path_factory.mktemp("keycloak"), make_shared(0)
    company = Authority(folder / "company")
    with keycloak(folder, cluster.port + 1, company, realm(console_url(cluster))) as issuer:
        cluster.settings = {
            **column_of_keycloak(issuer), **settings_below("Logging in to the console", company),
            **settings_below("Reaching the provider", company),
            "listener.name.sasl_plaintext.sasl.enabled.mechanisms": "SCRAM-SHA-512"}
        node = Guarded(cluster)
        client = settings_below("The command line", company) | {
            "sasl.oauthbearer.token.endpoint.url": f"{issuer}/protocol/openid-connect/token",
            "bootstrap.servers": node.address("SASL_SSL"),
            "ssl.ca.location": str(node.authority.file)}
        (folder / "shop").write_text("".join(f"{key}={value}\n" for key, value in client.items()))
        words = {f" -b {cluster.bootstrap()}": "", "$shop": f"--command-config {folder}/shop",
                 "$admin": f"-b {node.address('SASL_PLAINTEXT')} --user admin "
                           f"-X sasl.password={PASSWORDS['admin']}"}

        def run(command, status=0):
            return manual.run(command, cluster, 1, words, status)

        run("millrace topic create orders $admin; millrace topic create salaries $admin")
        run("echo paid | millrace produce orders $admin")
        run(manual.blocks(PAGE, "Groups")[0][0])
        yield types.SimpleNamespace(run=run, client=client, console=console_url(cluster))


def test_the_command_line_has_the_rights_of_its_role(site):
    assert "paid" in site.run("millrace consume orders -o beginning -e $shop")
    site.run("millrace consume salaries -o beginning -e $shop", 4)
    assert "another audience" in site.run(
        "millrace topic list $shop -X sasl.oauthbearer.client.id=unmapped", 4)
    assert "refuses the client" in site.run(
        "millrace topic list $shop -X sasl.oauthbearer.client.secret=wrong", 4)


def test_librdkafka_reads_with_the_same_settings(site):
    consumer = confluent_kafka.Consumer(site.client | {
        "sasl.oauthbearer.method": "oidc", "group.id": "billing", "auto.offset.reset": "earliest"})
    try:
        consumer.subscribe(["orders"])
        assert consumer.poll(120).value() == b"paid"
    finally:
        consumer.close()


def signed_on(browser, site, name):
    tab = Tab(browser, site.console, ignore_https_errors=True)  # Chromium lacks the company's CA.
    tab.open("topics")
    tab.press("Continue with single sign-on")
    tab.page.locator("#kc-form-login #username").fill(name)
    tab.page.locator("#kc-form-login #password").fill(f"word-of-{name}")
    tab.press("Sign In")
    return tab


def test_a_person_has_the_rights_of_her_role_in_the_console(browser, site):
    tab = signed_on(browser, site, "kim")
    expect(tab.row("").get_by_role("link")).to_have_text(["orders"])
    tab.press("Log out kim")
    tab.shows("Log in")


def test_the_admin_of_the_realm_is_not_the_super_user(browser, site):
    tab = signed_on(browser, site, "admin")
    expect(tab.page.get_by_role("alert")).to_contain_text("the name of a password user")
