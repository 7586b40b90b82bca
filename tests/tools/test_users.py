"""kafka-configs and users: passwords are set, described without keys, and deleted."""

USER = ("--entity-type", "users", "--entity-name")


def test_a_user_gets_a_password_and_loses_it(tools, topic):
    user = f"alice-{topic}"
    add = ("kafka-configs", "--alter", *USER, user, "--add-config")
    done = tools.run(*add, "SCRAM-SHA-512=[iterations=8192,password=a secret]")
    assert done.status == 0 and "Completed updating config for user" in done.text, done
    done = tools.run("kafka-configs", "--describe", *USER, user)
    assert done.status == 0 and "SCRAM-SHA-512=iterations=8192" in done.text, done
    assert "secret" not in done.text
    assert user in tools.run("kafka-configs", "--describe", "--entity-type", "users").text
    done = tools.run(*add, "SCRAM-SHA-512=[iterations=100,password=a secret]")
    assert done.status == 1, done
    words = ("kafka-configs", "--alter", *USER, user, "--delete-config", "SCRAM-SHA-512")
    assert tools.run(*words).status == 0
    assert "SCRAM" not in tools.run("kafka-configs", "--describe", *USER, user).text


def test_both_mechanisms_are_set_together(tools, topic, is_kafka):
    """Apache Kafka refuses this in KRaft mode, although its manual still shows it."""
    user = f"bob-{topic}"
    done = tools.run("kafka-configs", "--alter", *USER, user, "--add-config",
                     "SCRAM-SHA-256=[password=x1],SCRAM-SHA-512=[password=x1]")
    assert done.status == (1 if is_kafka else 0), done
    described = tools.run("kafka-configs", "--describe", *USER, user).text
    assert is_kafka or "SCRAM-SHA-256=iterations=4096, SCRAM-SHA-512=iterations=4096" in described
