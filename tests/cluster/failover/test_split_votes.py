"""Voters with the same election timeouts would split their votes again and again."""
import pathlib
import re
import subprocess


def test_nodes_that_start_together_draw_different_timeouts(make_cluster, tmp_path, monkeypatch):
    subprocess.run(["cc", "-shared", "-fPIC", "-o", tmp_path / "seed.so",
                    pathlib.Path(__file__).with_name("same_seed.c")], check=True)
    monkeypatch.setenv("LD_PRELOAD", str(tmp_path / "seed.so"))
    monkeypatch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
    cluster = make_cluster(3)
    assert len({re.search(r"drawn=(\d+)", cluster.log(node))[1] for node in (1, 2, 3)}) == 3
