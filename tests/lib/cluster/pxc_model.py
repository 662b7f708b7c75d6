"""A MODEL of a node of Percona XtraDB Cluster: a proxy that adds wsrep's names to a real MySQL 8.4.

The names and values follow PXC's source (sys_vars.cc, wsrep_var.cc, item_create.cc). Any other wsrep name
reaches MySQL, and fails there. Binary log, filters, privileges and stored programs are real. Nothing is
replicated or certified, so this shows only what galera-lease does with PXC's answers."""

import contextlib
import re
import socket
import threading

VERSION = "8.4.2-2.1"
CLUSTER = "11111111-2222-3333-4444-555555555555"
SESSION_VARIABLES = {
    "wsrep_on": 1,
    "wsrep_osu_method": "TOI",
    "wsrep_retry_autocommit": 1,
    "wsrep_sync_wait": 0,
    "wsrep_dirty_reads": 0,
    "wsrep_trx_fragment_size": 0,
}
# A renewal with NULL for its counter changes no row.
COMMITS = re.compile(r"CALL galera_lease.(write_lease|renew_lease\('[^']*', \d+, \d)|^COMMIT$")
COM_QUERY = b"\x03"


def table_with(name, rows):
    added = "".join(f" UNION ALL SELECT '{key}', '{value}'" for key, value in rows.items())
    return f"(SELECT * FROM performance_schema.global_{name} WHERE variable_name <> 'version'{added}) model"


class PxcNode:
    def __init__(self, path, server_socket, number):
        self.socket, self.server_socket = path, server_socket
        self.sessions = []  # the statements of each connection
        self.variables = {
            "version": VERSION,
            "pxc_strict_mode": "ENFORCING",
            "wsrep_provider": "/usr/lib/galera4/libgalera_smm.so",
            "wsrep_node_name": f"pxc{number}",
            "wsrep_desync": "OFF",
            "wsrep_reject_queries": "NONE",
            "wsrep_applier_threads": 8,
            "wsrep_provider_options": "evs.inactive_check_period = PT0.25S; evs.suspect_timeout = PT1S; "
            "evs.join_retrans_period = PT0.3S; pc.ignore_quorum = false; pc.ignore_sb = false; "
            "repl.commit_order = 3; ",
        }
        self.status = {
            "wsrep_gcomm_uuid": f"{number}{CLUSTER[1:]}",
            "wsrep_cluster_state_uuid": CLUSTER,
            "wsrep_cluster_status": "Primary",
            "wsrep_local_state_comment": "Synced",
            "wsrep_cluster_conf_id": 3,
            "wsrep_cluster_size": 3,
            "wsrep_incoming_addresses": "127.0.0.1:3306,127.0.0.2:3306,127.0.0.3:3306",
            "wsrep_flow_control_active": "false",
            "wsrep_local_recv_queue": 0,
            "wsrep_ready": "ON",
            "wsrep_provider_version": "4.20(0000000)",
            "Innodb_master_thread_idle_loops": 1000,
        }
        self.listener = socket.create_server(str(path), family=socket.AF_UNIX)
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def rewrite(self, sql, earlier):
        """As on PXC, a write moves the GTID even if the binary log filters it out."""
        if "WSREP_LAST_WRITTEN_GTID()" in sql:
            writes = sum(bool(COMMITS.search(text)) for text in earlier)
            sql = sql.replace("WSREP_LAST_WRITTEN_GTID()", f"'{CLUSTER}:{writes}'")
        sql = sql.replace("VERSION()", f"'{self.variables['version']}'")
        for name, value in SESSION_VARIABLES.items():
            sql = re.sub(rf"(?i)@@{name}\b", f"COALESCE(@{name}, {value!r})", sql)
            sql = re.sub(rf"(?i)(?:SESSION )?\b{name} =", f"@{name} =", sql)
        for name, value in self.variables.items():
            sql = re.sub(rf"@@(global\.)?{name}\b", repr(value), sql)
        status = table_with("status", self.status)
        sql = sql.replace("FROM performance_schema.global_status", f"FROM {status}")
        for name, rows in (("status", self.status), ("variables", self.variables)):
            show = f"SHOW GLOBAL {name.upper()} "
            sql = sql.replace(f"{show}LIKE", f"{show}WHERE variable_name LIKE")
            sql = sql.replace(show, f"SELECT * FROM {table_with(name, rows)} ")
        return sql

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self.listener.accept()[:1], daemon=True).start()

    def _serve(self, client):
        statements = []
        self.sessions.append(statements)
        with contextlib.suppress(OSError), client, socket.socket(socket.AF_UNIX) as server:
            server.connect(str(self.server_socket))
            threading.Thread(target=self._pass_answers, args=(server, client), daemon=True).start()
            while len(header := client.recv(4, socket.MSG_WAITALL)) == 4:
                payload = client.recv(int.from_bytes(header[:3], "little"), socket.MSG_WAITALL)
                if header[3] == 0 and payload[:1] == COM_QUERY:
                    sql = payload[1:].decode()
                    payload = COM_QUERY + self.rewrite(sql, statements).encode()
                    statements.append(sql)
                server.sendall(len(payload).to_bytes(3, "little") + header[3:] + payload)
            server.shutdown(socket.SHUT_RDWR)

    @staticmethod
    def _pass_answers(server, client):
        with contextlib.suppress(OSError):
            while answer := server.recv(65536):
                client.sendall(answer)
            client.shutdown(socket.SHUT_RDWR)
