"""sql/embed.py: how the build splits, names and digests the statements of sql/."""

import pathlib
import runpy
import types

import pytest

embed = types.SimpleNamespace(**runpy.run_path(str(pathlib.Path(__file__).parents[2] / "sql/embed.py")))

REPLACE = "CREATE OR REPLACE DEFINER = galera_lease_owner@localhost"


@pytest.mark.parametrize(
    "sql, name",
    [
        (f"{REPLACE} SQL SECURITY DEFINER VIEW galera_lease.leader AS\nSELECT 1", "VIEW leader"),
        (f"{REPLACE}\nPROCEDURE galera_lease.hold(IN a TEXT)\n", "PROCEDURE hold"),
        (f"{REPLACE} TRIGGER galera_lease.moves AFTER UPDATE ON galera_lease.lease", "TRIGGER moves"),
        ("GRANT UPDATE (a, b)\n    ON galera_lease.lease TO x", "UPDATE ON galera_lease.lease TO x"),
        (
            "CREATE USER IF NOT EXISTS galera_lease_owner@localhost\n    IDENTIFIED",
            "USER galera_lease_owner@localhost",
        ),
    ],
)
def test_part_is_named_after_its_object(sql, name):
    assert embed.classify(sql).name == name


def test_unknown_or_unfinished_statement_fails():
    with pytest.raises(ValueError, match="does not know"):
        embed.classify("DROP TABLE galera_lease.lease")
    with pytest.raises(ValueError, match="ends inside"):
        list(embed.split("DO 1;\nDO 2\n"))


def test_columns_do_not_depend_on_the_layout():
    sql = """CREATE TABLE IF NOT EXISTS galera_lease.x (a INT NOT NULL
            COMMENT 'one,  two''s )',
        -- it's a comment, too
        b  DECIMAL(6,1), PRIMARY KEY (a),
        CONSTRAINT c FOREIGN KEY (a)
        references y
    ) ENGINE = InnoDB"""
    assert embed.columns(sql) == ["a INT NOT NULL COMMENT 'one,  two''s )'", "b DECIMAL(6,1)"]


def test_digest_covers_the_text_that_released_versions_send():
    text = f"DELIMITER $$\n-- outside\n{REPLACE} VIEW galera_lease.v AS\n\n-- inside\nSELECT 1;\n2$$\n"
    (sql,) = embed.split(text)
    assert sql == f"{REPLACE} VIEW galera_lease.v AS\n-- inside\nSELECT 1;\n2"
    assert embed.Part("CODE", "", "abc").digest == "ba7816bf8f01cfea414140de5dae2223"  # of SHA-256


def test_marks_select_the_lines_of_a_server():
    text = "a\n-- only: mariadb\nb\n-- only: mysql pxc\nc\n-- end only\nd\n"
    assert [embed.select(text, server) for server in embed.SERVERS] == ["a\nb\nd\n", *["a\nc\nd\n"] * 2]
    for wrong in ("-- only: oracle\n-- end only\n", "-- only:\n-- end only\n", "-- only: pxc\n"):
        with pytest.raises(ValueError):
            embed.select(wrong, "pxc")


@pytest.mark.parametrize("server", ["mysql", "pxc"])
def test_permanent_procedures_never_change(server):
    """init would have to drop them, and a stale controller could commit meanwhile. Keep the digests."""
    text = "".join(path.read_text() for path in pathlib.Path(embed.__file__).parent.glob("[23]?_*.sql"))
    digests = {
        part.name: part.digest for part in map(embed.classify, embed.split(embed.select(text, server)))
    }
    expected = ["08b1714befae0d07485ddfa53c9f4ff3", "c03e04a153735d280bd3611167b08db7"]
    if server == "pxc":
        expected += ["5d3966d9ac2127eb868f976d59e19f5d", "70e5d4c3001d46d7615a9593e8d8f01e"]
    assert [digests[name] for name in embed.PERMANENT if name in digests] == expected
