"""Every node applies the metadata log by itself. This checks that all get the same tables."""
import sqlite3

from millrace_cluster import until


def tables_of(cluster, node):
    """Returns (applied index, {table: (columns, rows)}) of a node's metadata."""
    path = cluster.data(node) / "quorum" / "metadata.db"
    with sqlite3.connect(f"file:{path}?mode=ro", uri=True) as db:
        db.execute("BEGIN")
        out = {}
        for (table,) in db.execute("SELECT name FROM sqlite_schema WHERE type='table'").fetchall():
            cursor = db.execute(f'SELECT * FROM "{table}"')
            out[table] = [c[0] for c in cursor.description], cursor.fetchall()
        index = dict(out["cluster"][1])["applied_index"]
    db.close()
    return index, out


def rows(tables, table, columns):
    names, found = tables[table]
    at = [names.index(c) for c in columns]
    return sorted(([row[i] for i in at] for row in found), key=repr)


def differences(one, other):
    """Returns the tables that differ. Versions may differ, so only shared columns are compared."""
    out = []
    for table in set(one) & set(other):
        columns = [c for c in one[table][0] if c in other[table][0]]
        if rows(one, table, columns) != rows(other, table, columns):
            out.append(table)
    return out


def assert_same_metadata(cluster):
    def look():
        found = [tables_of(cluster, node) for node in cluster.ids()]
        return [t for _, t in found] if len({index for index, _ in found}) == 1 else None
    first, *others = until(look, 30, "a moment in which all nodes have applied as much")
    wrong = [name for other in others for name in differences(first, other)]
    assert not wrong, f"nodes made different {wrong} of the same log"
