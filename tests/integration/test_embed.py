"""How the build splits, names and digests the statements of sql/, and makes them dynamic."""

import importlib
import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "sql"))
embed, dynamic = map(importlib.import_module, ("embed", "dynamic"))

REPLACE = "CREATE OR REPLACE DEFINER = galera_lease_owner@localhost"


@pytest.mark.parametrize(
    "sql, name",
    [
        (f"{REPLACE} SQL SECURITY DEFINER VIEW galera_lease.leader AS\nSELECT 1", "VIEW leader"),
        (f"{REPLACE}\nPROCEDURE galera_lease.hold(IN a TEXT)\n", "PROCEDURE hold"),
        ("GRANT SELECT, UPDATE\n    ON galera_lease.* TO x", "SELECT, UPDATE ON galera_lease.* TO x"),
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


def wrapped(body, name="p"):
    head = f"PROCEDURE galera_lease.{name}(IN a INT, IN unused TEXT)\n    SQL SECURITY DEFINER\nBEGIN\n"
    text = dynamic.wrap_procedures(f"{head}{body}\nEND$$\n")
    return " ".join(text.removeprefix(head).replace(dynamic.ABORT_HANDLER, "").split())


def test_statement_gets_the_variables_that_it_names():
    body = "    DECLARE n, m CHAR(2) DEFAULT 'x';\n    SELECT 'm;' INTO n FROM galera_lease.t WHERE id = a;"
    assert wrapped(body) == (
        "DECLARE n, m CHAR(2) DEFAULT 'x'; BEGIN SET @galera_lease_1 = n; "
        "EXECUTE IMMEDIATE 'BEGIN NOT ATOMIC DECLARE a INT DEFAULT ?; "
        "SELECT ''m;'' INTO @galera_lease_1 FROM galera_lease.t WHERE id = a; END' USING a; "
        "SET n = @galera_lease_1; END; END$$"
    )


def test_variable_of_an_ended_block_is_not_passed():
    body = "    BEGIN\n        DECLARE id INT;\n    END;\n    DELETE FROM galera_lease.t WHERE id = 1;"
    assert "EXECUTE" in wrapped(body) and "USING" not in wrapped(body)


@pytest.mark.parametrize(
    "before, is_in_scope",
    [
        ("BEGIN DECLARE id INT; END;", False),
        ("BEGIN\n    DECLARE id INT;\n    END;", False),
        ("    DECLARE id INT;", True),
        ("DECLARE id INT; DECLARE CONTINUE HANDLER FOR 1 BEGIN END;", True),
        ("DECLARE id INT; SET a = CASE WHEN a THEN 'END' END; -- END", True),
        ("DECLARE id INT; CASE a WHEN 1 THEN BEGIN END; END CASE; IF a THEN DO 1; END IF;", True),
    ],
)
def test_scope_comes_from_begin_and_end(before, is_in_scope):
    body = f"    {before}\n    DELETE FROM galera_lease.t WHERE id = 1;"
    assert ("USING id" in wrapped(body)) == is_in_scope


def test_calls_and_procedures_of_triggers_stay():
    assert "EXECUTE" not in wrapped("    CALL galera_lease.q(a);")
    assert "EXECUTE" not in wrapped("    DELETE FROM galera_lease.t;", "guard_row")


@pytest.mark.parametrize(
    "body",
    [
        "    DECLARE c CURSOR FOR\n        SELECT 1 FROM galera_lease.t;",
        "    IF EXISTS (SELECT 1 FROM galera_lease.t) THEN\n        DO 1;\n    END IF;",
        "    DELETE FROM galera_lease.t;\n    SET a = ROW_COUNT();",
        "    BEGIN DO 1;",
        "    DO 1; END;",
    ],
)
def test_what_dynamic_sql_would_miss_or_change_fails_the_build(body):
    with pytest.raises(ValueError):
        wrapped(body)
