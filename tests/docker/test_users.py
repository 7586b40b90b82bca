#!/usr/bin/env python3
"""Users that are named as in the images of Kafka can log in, or the start says what to write."""
import os
import subprocess
import sys
import unittest

from test_entrypoint import BINARY, ENTRYPOINT, Container

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule"
ANN = f'{PLAIN} required username="admin" password="x" user_ann="pw";'


@unittest.skipUnless(BINARY, "MILLRACE names no binary")
class Users(Container):
    def setUp(self):
        super().setUp()
        self.use_the_real_program()
        os.symlink(ENTRYPOINT, os.path.join(self.dir, "docker-entrypoint"))
        self.environment.update({
            "KAFKA_LISTENERS": f"SASL_PLAINTEXT://127.0.0.1:{self.port},"
                               f"CONTROLLER://127.0.0.1:{self.quorum_port}",
            "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN,SCRAM-SHA-256"})

    def logs_in(self, user, password, mechanism="PLAIN"):
        return subprocess.run(
            [BINARY, "topic", "list", "-b", f"127.0.0.1:{self.port}", "--user", user, "-X",
             f"sasl.mechanism={mechanism}"], env={"MILLRACE_PASSWORD": password},
            capture_output=True, timeout=30, check=False).returncode == 0

    def options(self):
        return f"-Xmx1g -Djava.security.auth.login.config={self.dir}/jaas.conf"

    def test_a_jaas_file(self):
        self.write("jaas.conf", f'\ufeff// brokers\r\nClient {{ a.B required c="d"; }};\r\n'
                                f'KafkaServer {{\r\n a.Scram required;\r\n {ANN}\r\n}};\r\n')
        with self.node(KAFKA_OPTS=self.options()):
            self.assertTrue(self.logs_in("ann", "pw"))
            self.assertFalse(self.logs_in("admin", "x"))

    def test_the_section_of_a_listener_comes_first(self):
        self.write("jaas.conf", f'KafkaServer {{ {PLAIN} required user_bob="pw"; }};\n'
                                f"sasl_plaintext.KafkaServer {{ {ANN} }};\n")
        with self.node(EXTRA_ARGS=self.options()):
            self.assertTrue(self.logs_in("ann", "pw"))
            self.assertFalse(self.logs_in("bob", "pw"))

    def test_a_variable_is_read_as_a_line_of_a_properties_file(self):
        value = (f'{PLAIN} required \\\n  user_shop="first-\\\n  word" \\\n'
                 '  user_till="a\\\\"b\\u0041";\n')
        with self.node(KAFKA_LISTENER_NAME_SASL__PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=value):
            self.assertTrue(self.logs_in("shop", "first-word"))
            self.assertTrue(self.logs_in("till", 'a"bA'))

    def test_a_backslash_that_begins_no_escape_stays(self):
        with self.node(KAFKA_CREATE_USERS=r"SCRAM-SHA-256=[name=ann,password=a\b\n]"):
            self.assertTrue(self.logs_in("ann", r"a\b\n", "SCRAM-SHA-256"))

    def test_bitnami_names_a_listener_with_one_underscore(self):
        with self.node(KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=ANN):
            self.assertTrue(self.logs_in("ann", "pw"))

    def test_the_name_of_a_variable_may_have_a_dash(self):
        with self.node(**{
                "KAFKA_LISTENERS": self.environment["KAFKA_LISTENERS"].replace(
                    "SASL_PLAINTEXT", "MY-APPS"),
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "MY-APPS:SASL_PLAINTEXT",
                "KAFKA_LISTENER_NAME_MY-APPS_PLAIN_SASL_JAAS_CONFIG": ANN}):
            self.assertTrue(self.logs_in("ann", "pw"))

    def test_the_variables_of_bitnami(self):
        odd = 'a"b\\c]$'
        self.write("passwords", f"pw,{odd}\r\n")
        with self.node(KAFKA_CLIENT_USERS="ann,bob", KAFKA_INTER_BROKER_USER="admin",
                       KAFKA_CLIENT_PASSWORDS_FILE=f"{self.dir}/passwords",
                       KAFKA_INTER_BROKER_PASSWORD="x, y"):
            for user, password in ("ann", "pw"), ("bob", odd), ("admin", "x, y"):
                for mechanism in "PLAIN", "SCRAM-SHA-256":
                    self.assertTrue(self.logs_in(user, password, mechanism), (user, mechanism))

    def test_a_password_in_a_file_that_echo_wrote(self):
        self.write("pw", "secret\n")
        with self.node(
                KAFKA_CREATE_USERS=f"SCRAM-SHA-256=[name=ann,password=${{dir:{self.dir}:pw}}]",
                KAFKA_CONFIG_PROVIDERS="dir", KAFKA_CONFIG_PROVIDERS_DIR_CLASS=
                "org.apache.kafka.common.config.provider.DirectoryConfigProvider"):
            self.assertTrue(self.logs_in("ann", "secret", "SCRAM-SHA-256"))

    def test_without_a_user_it_is_not_healthy(self):
        with self.node(lambda health: "nobody can log in" in health.stdout):
            self.assertNotEqual(self.health().returncode, 0)
            subprocess.run([ENTRYPOINT, "cluster", "user", "-", "admin"], env=self.environment,
                           input=b"pw\n", capture_output=True, timeout=30, check=True)
            self.assertEqual(self.health().returncode, 0)

    def test_a_missing_jaas_file_stops_no_node_that_has_other_users(self):
        for more in {"KAFKA_CREATE_USERS": "SCRAM-SHA-256=[name=ann,password=pw]"}, {}:
            with self.node(KAFKA_OPTS=self.options(), **more):
                self.assertTrue(self.logs_in("ann", "pw"))

    def test_a_user_without_a_password_is_left_out(self):
        with self.node(KAFKA_CLIENT_USERS="ann", KAFKA_CLIENT_PASSWORDS="pw",
                       KAFKA_INTER_BROKER_USER="admin"):
            self.assertTrue(self.logs_in("ann", "pw"))
            self.assertFalse(self.logs_in("admin", "pw"))

    def test_bitnamis_demand_for_certificates_is_not_passed_over(self):
        for name in "KAFKA_TLS_CLIENT_AUTH", "KAFKA_TLS_EXTERNAL_CLIENT_AUTH":
            done = self.run_entrypoint("config", "-", **{name: "required"},
                                       MILLRACE_CONFIG=f"{self.dir}/{name}")
            self.assertEqual(done.returncode, 1, name)
            self.assertIn("ssl.client.auth", done.stderr)

    def test_users_that_nothing_reads_stop_the_start(self):
        for name in ("KAFKA_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG",
                     "KAFKA_LISTENER_NAME_SASL__PLAINTEXT_SASL_JAAS_CONFIG",
                     "KAFKA_SASL_JAAS_CONFIG"):
            self.assertIn("listener.name.sasl_plaintext.plain.sasl.jaas.config",
                          self.refusal(**{name: ANN}))
        self.assertIn("jaas.conf", self.refusal(KAFKA_OPTS=self.options()))
        self.write("jaas.conf", f"KafkaServer {{ {ANN} }}")
        self.assertIn("semicolon", self.refusal(KAFKA_OPTS=self.options()))


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "-v", *sys.argv[1:]])
