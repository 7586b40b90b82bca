"""The tests that take too long for CI. `tests/run --long` runs them; sanitized.py adds its own."""
import pathlib
import shlex

from ctests import Test

TESTS = pathlib.Path(__file__).resolve().parents[1]
TIMEOUT_S = 7200
MOVING = "cluster/run -q test_moving.py test_mirror.py"
MUTANTS = "{gcc}/tests/world/millrace_mutants"
# name: (for how many usual tests it counts, its command in tests/)
LONG = {
    # Other software.
    "clients_java3": (2, "clients/run -q -m long test_java.py"),
    "clients_cli_with_kafka": (2, "MILLRACE_TEST_TARGET=kafka clients/run -q test_cli.py "
                                  "test_cli_access.py test_cli_operating.py"),
    "sidebyside_kafka": (2, "clients/sidebyside/run -q --kafka --every-version"),
    "frameworks_long": (2, "frameworks/run -q -m long"),
    "frameworks_move_three_nodes": (2, "MILLRACE_KAFKA_NODES=3 frameworks/run -q test_move.py"),
    **{f"frameworks_move_from_{version.replace('.', '_')}":
       (2, f"MILLRACE_SOURCE=kafka-{version} frameworks/run -q test_move.py")
       for version in ("2.8", "3.4")},
    "cluster_old_kafka_3_4": (2, "MILLRACE_SOURCE=kafka-3.4 cluster/run -q test_old_kafka.py"),
    "cluster_moving_from_kafka": (2, f"MILLRACE_SOURCE=kafka {MOVING}"),
    "cluster_moving_from_kafka_3_0": (2, f"MILLRACE_SOURCE=kafka-3.0 {MOVING}"),
    "console_keycloak": (2, "console/run -q long_keycloak.py"),
    "store_garage": (1, "MILLRACE_S3=garage store/run -q"),
    "store_seaweedfs": (1, "MILLRACE_S3=seaweedfs store/run -q test_faults.py test_restore.py"),
    "store_rclone": (1, "MILLRACE_S3=rclone store/run -q test_faults.py test_restore.py"),
    "docker_cluster_long": (2, "docker/run --quick --long"),
    "docker_spring": (2, "docker/run --quick spring-open spring-secured"),
    "docker_testcontainers": (2, "docker/run --testcontainers"),
    # Other systems.
    "kubernetes_pods": (2, "kubernetes/run pods -q"),
    "package_builds": (4, "python3 -B package/test_builds.py"),
    "package_libraft": (4, "python3 -B package/test_libraft.py"),
    "package_arm64": (4, "MILLRACE_BUILD_DIR={gcc} package/arm64"),
    # More cases. sim_files has every order in which the nodes of test_every_file.py can return.
    "cluster_closed_long": (1, "MILLRACE_ROUNDS=1 cluster/run -q test_closed.py"),
    "cluster_grow_long": (1, "MILLRACE_GROW_MB=400 cluster/run -q test_grow.py"),
    "cluster_multiples_all": (1, "MILLRACE_CASES=. cluster/run -q test_multiples.py"),
    **{f"cluster_every_file_{stop}":
       (1, f"MILLRACE_CASES=^{stop}:.*:{order} cluster/run -q test_every_file.py")
       for stop, order in (("killed", 123), ("stopped", 231))},
    "harms_all": (1, "harms/run --jobs 3"),
    "upgrade_long": (1, "MILLRACE_ROUNDS=1 upgrade/run -q test_closing.py"),
    # Tests of the tests.
    "world_mutants": (1, f"MILLRACE_MUTANTS={MUTANTS} world/selftests/run -q test_mutants.py"),
    "world_release": (1, "world/selftests/run -q test_release.py"),
    "syncs_stories": (1, f"python3 -B syncs/places.py stories {MUTANTS}"),
    # More rounds.
    **{f"cluster_{name}_long": (1, f"MILLRACE_ROUNDS=10 cluster/run -q test_{name}.py")
       for name in ("coordinators", "rolling", "strangers")},
    "cluster_kill_long": (1, "MILLRACE_KILL_ROUNDS=30 cluster/run -q test_kill.py"),
    "world_operating_fresh_seeds": (1, "world/run --kind operating --hours 0.5 --jobs 1"),
    "world_sites_fresh_seeds": (1, "world/run --kind sites --hours 0.5 --jobs 1"),
    "world_fresh_seeds": (4, "world/run --hours 1"),
    "sim_many_fresh_seeds": (4, "sim/run --seeds 1000 --jobs 2 --build {gcc}"),
}


def tests(build):
    gcc = build / "gcc"
    for name, (places, line) in LONG.items():
        yield Test(name, ["env", *(word.format(gcc=gcc) for word in shlex.split(line))], ["long"], {
            "PROCESSORS": places, "TIMEOUT": TIMEOUT_S, "SKIP_RETURN_CODE": 77,
            "WORKING_DIRECTORY": TESTS,
            "ENVIRONMENT": [f"MILLRACE={gcc}/millrace", f"MILLRACE_BUILD_DIR={gcc}/clients"]})
