/* Listeners: each gets the configured protocol, and no security setting is silently ignored. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/config/config.h"
#include "coord/image/image.h"
#include "tests/unit/unit.h"

#define QUORUM "CONTROLLER://127.0.0.1:10092"
#define PLAIN  "listeners=PLAINTEXT://:9092," QUORUM

/* Returns the result of config_check() for a node with these settings, "key=value|key=value". */
static int check(struct config *c, const char *settings)
{
    struct slice rest = slice_from_text(settings), setting;
    config_init(c);
    assert_int_equal(config_set(c, "node.id=1"), 0);
    while (slice_next(&rest, '|', &setting)) {
        char *text = slice_to_text(setting);
        assert_int_equal(config_set(c, text), 0);
        free(text);
    }
    return config_check(c);
}

static void assert_right(const char *settings)
{
    struct config c;
    if (check(&c, settings) != 0)
        fail_msg("%s is refused", settings);
    config_deinit(&c);
}

static void assert_wrong(const char *settings)
{
    struct config c;
    if (check(&c, settings) == 0)
        fail_msg("%s is taken", settings);
    config_deinit(&c);
}

TEST(a_listener_without_a_known_protocol_is_not_opened)
{
    struct config c;
    assert_wrong("listeners=TLS://127.0.0.1:9092," QUORUM);
    assert_wrong("listeners=TLS://:9092," QUORUM "|listener.security.protocol.map=TLS:SLL");
    assert_wrong("listeners=TLS://:9092," QUORUM "|listener.security.protocol.map=TLS=SSL");
    assert_wrong("listeners=PLAINTEXT://:9092," QUORUM
                 "|listener.security.protocol.map=CONTROLLER:SASL_SSL");
    assert_int_equal(check(&c, "listeners=TLS://:9092, " QUORUM
                               "|listener.security.protocol.map= tls : SSL,SASL_SSL:SASL_SSL"),
                     0);
    assert_int_equal(c.listeners[0].security_protocol, SECURITY_SSL);
    assert_int_equal(c.controller.security_protocol, SECURITY_PLAINTEXT);
    assert_int_equal(c.controller.port, 10092);
    config_deinit(&c);
}

TEST(brokers_show_certificates_and_no_passwords)
{
#define THREE "|controller.quorum.voters=1@a:1,2@b:1,3@c:1"
    assert_right("listeners=SASL_PLAINTEXT://:9092," QUORUM); /* no other broker */
    assert_wrong("listeners=SASL_PLAINTEXT://:9092," QUORUM THREE);
    assert_wrong("listeners=SASL_SSL://:9092," QUORUM THREE);
    assert_right("listeners=SASL_SSL://:9092," QUORUM THREE
                 "|listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SSL");
    assert_right("listeners=SASL_SSL://:9092,PLAINTEXT://:9093," QUORUM THREE
                 "|inter.broker.listener.name=PLAINTEXT");
}

TEST(a_mechanism_of_a_listener_has_its_own_settings)
{
    struct config c;
    assert_int_equal(check(&c,
                           "listeners=SASL_SSL://:1,OTHER://:2," QUORUM
                           "|listener.security.protocol.map=OTHER:SASL_PLAINTEXT,SASL_SSL:SASL_SSL"
                           "|sasl.enabled.mechanisms=PLAIN|connections.max.reauth.ms=1"
                           "|listener.name.sasl_ssl.sasl.enabled.mechanisms=SCRAM-SHA-512"
                           "|listener.name.sasl_ssl.connections.max.reauth.ms=2"
                           "|listener.name.sasl_ssl.scram-sha-512.connections.max.reauth.ms=3"
                           "|listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=x"),
                     0);
    assert_int_equal(c.listeners[0].security_protocol, SECURITY_SASL_SSL);
    assert_int_equal(c.listeners[1].security_protocol, SECURITY_SASL_PLAINTEXT);
    assert_string_equal(config_listener_text(&c, "SASL_SSL", CONFIG_SASL_MECHANISMS),
                        "SCRAM-SHA-512");
    assert_string_equal(config_listener_text(&c, "OTHER", CONFIG_SASL_MECHANISMS), "PLAIN");
    const enum config_key ms = CONFIG_SASL_SESSION_MS;
    assert_int_equal(config_mechanism_number(&c, "SASL_SSL", "SCRAM-SHA-512", ms), 3);
    assert_int_equal(config_mechanism_number(&c, "SASL_SSL", "PLAIN", ms), 2);
    assert_int_equal(config_mechanism_number(&c, "OTHER", "PLAIN", ms), 1);
    assert_string_equal(config_override_text(&c, "SASL_SSL", "SCRAM-SHA-512", CONFIG_SASL_JAAS),
                        "x");
    assert_null(config_override_text(&c, "SASL_SSL", "PLAIN", CONFIG_SASL_JAAS));
    config_deinit(&c);
}

TEST(brokers_use_the_protocol_that_was_asked_for)
{
    static const char BOTH[] =
        "listeners=PLAINTEXT://:9092,SSL://:9093," QUORUM "|security.inter.broker.protocol=SSL";
    struct config c;
    char text[300];
    assert_int_equal(check(&c, BOTH), 0);
    assert_string_equal(c.inter_broker_listener, "SSL");
    config_deinit(&c);
    assert_int_equal(check(&c, "listeners=A://:1,B://:2," QUORUM "|security.inter.broker.protocol="
                               "SSL|listener.security.protocol.map=A:PLAINTEXT,B:SSL"),
                     0);
    assert_string_equal(c.inter_broker_listener, "B");
    config_deinit(&c);
    snprintf(text, sizeof(text), "%s|inter.broker.listener.name=PLAINTEXT", BOTH);
    assert_wrong(text);
    snprintf(text, sizeof(text), "%s|inter.broker.listener.name=ssl", BOTH);
    assert_right(text);
    assert_wrong(PLAIN "|security.inter.broker.protocol=SSL");
    assert_wrong(PLAIN "|security.inter.broker.protocol=SASL_SSL");
}

TEST(protection_that_is_not_there_is_refused)
{
    assert_wrong(PLAIN "|authorizer.class.name=com.acme.Authorizer");
    /* SASL settings have no effect if no listener uses SASL, as in Kafka. */
    assert_right(PLAIN "|sasl.enabled.mechanisms=PLAIN|sasl.jaas.config=x");
    assert_right(PLAIN "|listener.name.plaintext.plain.sasl.jaas.config=x");
    assert_wrong(PLAIN "|create.topic.policy.class.name=Mine");
    assert_wrong(PLAIN "|tls.external.client.auth=required");
    assert_right(PLAIN "|tls.external.client.auth=none");
    assert_wrong("listeners=SSL://:9092," QUORUM "|listener.name.tls.ssl.client.auth=required");
    assert_right("listeners=SSL://:9092," QUORUM "|listener.name.ssl.ssl.client.auth=required");
    assert_right(PLAIN "|authorizer.class.name=|num.io.threads=8|zookeeper.connect=zk:2181"
                       "|no.such.key=1");
}

#define ACLS   "|authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
#define SECURE "|listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"
#define OPEN   "listeners=PLAINTEXT://:9092,CONTROLLER://:10092"
#define THREE  "|controller.quorum.voters=1@a:1,2@b:1,3@c:1"

TEST(acls_need_nodes_that_nobody_can_pose_as)
{
    assert_right(PLAIN ACLS);
    assert_right(PLAIN "|authorizer.class.name=kafka.security.authorizer.AclAuthorizer");
    assert_wrong(OPEN ACLS);
    assert_right(OPEN ACLS SECURE);
    assert_right(OPEN ACLS "|controller.quorum.plaintext.allowed=true");
    assert_wrong(PLAIN ACLS THREE);
    assert_right(PLAIN ACLS THREE SECURE);
    assert_right(PLAIN ACLS THREE "|super.users=User:admin; User:ANONYMOUS");
}

#define LOGINS "listeners=SASL_SSL://:9092," QUORUM

TEST(with_logins_a_security_setting_without_effect_is_refused)
{
    assert_wrong(LOGINS "|ssl.clientauth=required");
    assert_wrong(LOGINS "|authorizer.class=x");
    assert_wrong(LOGINS "|sasl.oauthbearer.expected.audiences=a");
    assert_wrong(LOGINS "|listener.name.sasl_ssl.ssl.clientauth=required");
    assert_wrong(LOGINS "|listener.name.sasl_ssl.super.users=User:a");
    assert_wrong(LOGINS "|principal.builder.class=com.acme.Builder");
    assert_wrong(LOGINS "|super.users=User:admin");
    assert_wrong(LOGINS "|allow.everyone.if.no.acl.found=false");
    assert_right(LOGINS "|sasl.mechanism.inter.broker.protocol=PLAIN|ssl.protocol=TLS");
    assert_right(LOGINS "|listener.name.sasl_ssl.oauthbearer.sasl.login.class=x");
    assert_right(LOGINS "|listener.name.ssl.max.connections=5|ssl.keystore.filename=a");
    assert_right(LOGINS "|delegation.token.expiry.check.interval.ms=1");
    assert_right(PLAIN "|ssl.clientauth=required|super.users=User:admin");
}

TEST(a_super_user_has_a_type_and_a_name)
{
    assert_right(PLAIN "|super.users=User:CN=a,O=b;User:c;");
    assert_wrong(PLAIN "|super.users=admin");
    assert_wrong(PLAIN "|super.users=User:a,User:b");
    assert_wrong(PLAIN "|super.users=User:a, User:b");
    assert_wrong(PLAIN "|super.users=User:a;:b");
}

TEST(protection_is_refused_in_the_environment_too)
{
    char *environment[] = {"KAFKA_AUTHORIZER_CLASS_NAME=Mine", nullptr};
    struct config c;
    config_init(&c);
    assert_int_equal(config_set(&c, "node.id=1"), 0);
    assert_int_equal(config_read_environment(&c, environment), 0);
    assert_int_equal(config_check(&c), -EINVAL);
    config_deinit(&c);
}

TEST(addresses_are_whole)
{
    assert_wrong("listeners=PLAINTEXT://127.0.0.1:9092x," QUORUM);
    assert_wrong("listeners=PLAINTEXT://127.0.0.1:," QUORUM);
    assert_wrong("listeners=PLAINTEXT://127.0.0.1:99999," QUORUM);
    assert_wrong("listeners=PLAINTEXT://${env:HOST}:9092," QUORUM);
    assert_wrong(PLAIN "|advertised.listeners=OTHER://host:9092");
    assert_wrong(PLAIN "|advertised.listeners=PLAINTEXT://host:0");
    assert_wrong(PLAIN "|controller.quorum.voters=1@a:10092;2@b:10092");
    assert_wrong(PLAIN "|controller.quorum.voters=a:10092");
    assert_wrong(PLAIN "|controller.quorum.bootstrap.servers=a");
    assert_wrong(PLAIN "|http.listener=9644");
    assert_right("listeners=PLAINTEXT://[::1]:9092," QUORUM "|http.listener=http://:9644"
                 "|advertised.listeners=PLAINTEXT://kafka_1.example:9092"
                 "|controller.quorum.voters=1@a:10092, 2@[::1]:10092"
                 "|controller.quorum.bootstrap.servers=a:1 , b:2");
}

TEST(advertised_address_without_a_host_is_the_one_that_clients_used)
{
    struct config c;
    assert_int_equal(
        check(&c, PLAIN "|advertised.listeners=PLAINTEXT://:9092,CONTROLLER://host:10092,"), 0);
    assert_int_equal(c.advertised_count, 1);
    assert_string_equal(c.advertised[0].name, "CONTROLLER");
    config_deinit(&c);
    assert_wrong(PLAIN "|advertised.listeners=PLAINTEXT://:19092");
    assert_wrong(PLAIN "|advertised.listeners=PLAINTEXT://0.0.0.0:9092");
}

TEST(a_controller_alone_has_no_clients)
{
    struct config c;
    assert_int_equal(check(&c, "process.roles=controller"), 0);
    assert_int_equal(c.listeners_count, 0);
    assert_int_equal(c.controller.port, 10092);
    assert_false(c.is_broker);
    config_deinit(&c);
    assert_right("process.roles=controller|listeners=" QUORUM
                 "|inter.broker.listener.name=PLAINTEXT");
    assert_wrong("process.roles=controller|" PLAIN);
    assert_wrong("process.roles=broker|listeners=" QUORUM);
}

TEST(limits_of_addresses_are_checked)
{
    assert_wrong(PLAIN "|max.connections.per.ip.overrides=10.0.0.1;5");
    assert_wrong(PLAIN "|max.connections.per.ip.overrides=host:5");
    assert_right(PLAIN
                 "|max.connections.per.ip=0|max.connections.per.ip.overrides=10.0.0.1:5, ::1:7");
}

TEST(a_node_has_one_number)
{
    assert_wrong(PLAIN "|broker.id=2");
    assert_right(PLAIN "|broker.id=1");
}
