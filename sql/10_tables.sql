-- galera-lease, schema version 1: tables.
-- Every table is InnoDB and has a primary key: Galera certifies by primary key.
-- All DATETIME columns are UTC. The lease does not depend on them; the time of a failback does (R20).

-- One row per lease. Each write compares and sets its version: (epoch, counter, nonce).
-- Only write_lease sets claimed_epoch and claimed_nonce. So the last CHECK refuses a claim by UPDATE, which
-- would fence nobody. init adds it to an older table (R31).
-- Each renewal replicates the whole row, so claimed_nonce is short. The fence depends only on the epoch.
-- add_lease gives dump_mark the error value of an ENUM, with index 0. A dump writes that as '', and a load
-- takes '' for the member with index 1. Copies of rows and of files keep the index (R8.7).
-- only: mariadb
-- A member that cannot read pulses leaves the mark unchanged, so its CHECK refuses that member's claim.
-- init makes one more table for each lease, pulse_<MD5 of its name>.
-- end only
CREATE TABLE IF NOT EXISTS galera_lease.lease (
    name        VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    epoch       BIGINT UNSIGNED NOT NULL DEFAULT 0
                COMMENT 'fencing token: rises at every start of a controller',
    counter     BIGINT UNSIGNED NOT NULL DEFAULT 0 COMMENT '+1 at every write',
    nonce       BINARY(16) NOT NULL DEFAULT '' COMMENT 'who holds it; all zero: nobody',
    holder      VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT ''
                COMMENT 'of a free row: the last holder',
    ttl_ms      INT UNSIGNED NOT NULL,
    state       ENUM('free', 'held', 'handover') CHARACTER SET ascii NOT NULL DEFAULT 'free',
    target      VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT ''
                COMMENT 'who is meant to take it next',
    hold_until  DATETIME(3) NULL,
    hold_reason VARCHAR(255) NOT NULL DEFAULT '',
    created_at  DATETIME(3) NOT NULL DEFAULT current_timestamp(3),
    acquired_at DATETIME(3) NULL,
    renewed_at  DATETIME(3) NULL,
    pulse_ttl_ms INT UNSIGNED NULL COMMENT 'during a hold: how long a pulse lasts',
-- only: mariadb
    mark        BINARY(16) NULL COMMENT 'this holder may pulse' CHECK (mark IS NULL OR mark = nonce),
-- only: mysql pxc
    mark        BINARY(16) NULL COMMENT 'this server has no pulses' CHECK (mark IS NULL),
-- end only
    stopped_at  DATETIME(3) NULL COMMENT 'no member may claim until start',
    stopped_by  VARCHAR(255) NOT NULL DEFAULT '',
    stop_reason VARCHAR(255) NOT NULL DEFAULT '',
    retired_at  DATETIME(3) NULL COMMENT 'the controller may run on retired_by, without the lease',
    retired_by  VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT '',
    reviving    BOOLEAN NOT NULL DEFAULT FALSE COMMENT 'retired_by may claim',
    sync        TINYINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'of files: 0 never began, 1 on, 2 off',
    claimed_epoch BIGINT UNSIGNED NOT NULL DEFAULT 0,
    claimed_nonce BINARY(4) NULL DEFAULT '',
    dump_mark   ENUM('') CHARACTER SET ascii NULL COMMENT 'plus 0 is 1: the row comes from a dump',
    PRIMARY KEY (name),
    CONSTRAINT lease_ttl CHECK (ttl_ms BETWEEN 100 AND 86400000),
    CONSTRAINT claim_needs_galera_lease_0_5_0 CHECK (claimed_nonce IS NULL
        OR nonce = x'00000000000000000000000000000000'
        OR (LEFT(nonce, 4) = claimed_nonce AND epoch <= claimed_epoch))
) ENGINE = InnoDB;

-- At most one row per lease: the epoch whose work may commit. Only a claim, init and a repair change it.
-- The primary key must be (name, epoch): with a foreign key to any other key, a stale transaction could
-- commit (measured).
CREATE TABLE IF NOT EXISTS galera_lease.epoch (
    name  VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    epoch BIGINT UNSIGNED NOT NULL,
    PRIMARY KEY (name, epoch)
) ENGINE = InnoDB;

-- Always empty after a commit. NOT NULL matters: a NULL would pass the foreign key unchecked.
CREATE TABLE IF NOT EXISTS galera_lease.guard (
    id    BINARY(16) NOT NULL,
    name  VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    epoch BIGINT UNSIGNED NOT NULL,
    PRIMARY KEY (id),
    KEY guard_epoch (name, epoch),
    CONSTRAINT guard_epoch FOREIGN KEY (name, epoch) REFERENCES galera_lease.epoch (name, epoch)
        ON DELETE RESTRICT ON UPDATE RESTRICT
) ENGINE = InnoDB;

-- The leases for which a user name may call the sidecars' procedures (R39).
CREATE TABLE IF NOT EXISTS galera_lease.lease_access (
    account VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'without the host',
    lease   VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT '*: every lease',
    PRIMARY KEY (account, lease)
) ENGINE = InnoDB;

-- The user names that are confined: they may call the operators' procedures, too, only for those leases.
-- This is a table of its own, so that an account which loses its last lease does not become an operator.
CREATE TABLE IF NOT EXISTS galera_lease.sidecar_account (
    name VARCHAR(128) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL COMMENT 'without the host',
    PRIMARY KEY (name)
) ENGINE = InnoDB;

CREATE TABLE IF NOT EXISTS galera_lease.event (
    id     BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
    lease  VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    epoch  BIGINT UNSIGNED NOT NULL,
    member VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    what   VARCHAR(63) NOT NULL,
    reason VARCHAR(255) NOT NULL DEFAULT '',
    at     DATETIME(3) NOT NULL COMMENT 'when it happened, on the member''s wall clock',
    origin BINARY(16) NULL COMMENT 'incarnation of the sidecar that tells it',
    number BIGINT UNSIGNED NULL
           COMMENT '... its events, counted: told again after a lost answer, it stands here once',
    alarm      BOOLEAN NOT NULL DEFAULT FALSE
               COMMENT 'needs an operator; open until it is acknowledged',
    acked_at   DATETIME(3) NULL,
    acked_by   VARCHAR(255) NOT NULL DEFAULT '',
    ack_reason VARCHAR(255) NOT NULL DEFAULT '',
    clock_offset_ms BIGINT NOT NULL DEFAULT 0 COMMENT 'plus at: the shared time',
    files_age_ms BIGINT UNSIGNED NULL COMMENT 'of files-old: the age of the oldest change that is missing',
    login VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'user@host, as the verb has said it',
    request_origin VARCHAR(15) NOT NULL DEFAULT '' COMMENT 'of the request that caused it',
    last_push VARCHAR(15) NOT NULL DEFAULT '' COMMENT 'of released: stored, failed or unknown',
    PRIMARY KEY (id),
    UNIQUE KEY event_once (origin, number),
    KEY event_at (lease, at),
    KEY event_alarm (lease, alarm, acked_at),
    KEY event_kind (lease, what, epoch)
) ENGINE = InnoDB;
-- Older tables lack this index.
ALTER TABLE galera_lease.event ADD INDEX IF NOT EXISTS event_kind (lease, what, epoch);

CREATE TABLE IF NOT EXISTS galera_lease.member (
    lease       VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    name        VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    incarnation BINARY(16) NOT NULL COMMENT 'one start of the sidecar',
    heartbeat   BIGINT UNSIGNED NOT NULL COMMENT 'counts up while the sidecar runs',
    epoch_seen  BIGINT UNSIGNED NOT NULL COMMENT 'highest epoch this member remembers',
    priority    INT UNSIGNED NOT NULL DEFAULT 100 COMMENT '0 never leads',
    role        VARCHAR(63) NOT NULL DEFAULT '',
    why_not     VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'why it is not the leader',
    address     VARCHAR(255) NOT NULL DEFAULT '',
    port        SMALLINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'of the controller',
    http_port   SMALLINT UNSIGNED NOT NULL DEFAULT 0,
    version     VARCHAR(63) NOT NULL DEFAULT '' COMMENT 'of the controller',
    sidecar     VARCHAR(63) NOT NULL DEFAULT '' COMMENT 'version of the sidecar',
    digest      VARCHAR(1023) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT ''
                COMMENT 'of the controller''s files: path:hash,path:hash sorted; ?: not read yet',
    seen_at     DATETIME(3) NOT NULL,
    pulses_at   DATETIME(3) NULL COMMENT 'equal to seen_at: this sidecar reads pulses',
    ready_at    DATETIME(3) NULL COMMENT 'less seen_at: how soon it could take over; NULL: it could not',
    clock_offset_ms BIGINT NULL COMMENT 'plus seen_at: the shared time; NULL: not measured',
    reason_code VARCHAR(31) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT ''
                COMMENT 'why_not as one word',
    PRIMARY KEY (lease, name)
) ENGINE = InnoDB;

-- What must agree between members, and each one's last start (R22). A heartbeat replicates its whole row, so
-- these have a row of their own. A setting that is NULL is not known, and is no difference.
CREATE TABLE IF NOT EXISTS galera_lease.member_detail (
    lease          VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    member         VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    sidecar        VARCHAR(63) NOT NULL COMMENT 'the row counts while member.sidecar is the same',
    digest         BIGINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'tells the sidecar whether the row is current',
    failover_ms    INT UNSIGNED NULL COMMENT 'the promised time, by its configuration',
    controller     VARCHAR(255) NULL,
    addresses      VARCHAR(255) NULL,
    sync_paths     VARCHAR(255) NULL,
    extra_hooks    VARCHAR(255) NULL,
    start_result   ENUM('never', 'good', 'failed') CHARACTER SET ascii NOT NULL DEFAULT 'never',
    start_epoch    BIGINT UNSIGNED NOT NULL DEFAULT 0,
    start_at       DATETIME(3) NULL,
    start_cause    VARCHAR(255) NOT NULL DEFAULT '',
    start_log      VARCHAR(255) NOT NULL DEFAULT '',
    start_repeated BOOLEAN NOT NULL DEFAULT FALSE COMMENT 'the start before it had no success either',
    acked_start_at DATETIME(3) NULL COMMENT 'equal to start_at: the failure is acknowledged',
    down_since     DATETIME(3) NULL COMMENT 'shared time: a controller worked last, before its failure',
    access_warning VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'a directory above a synced path differs',
    edited_files   VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'its next start would replace them',
    edited_digest  BIGINT UNSIGNED NOT NULL DEFAULT 0,
    acked_digest   BIGINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'equal to edited_digest: acknowledged',
    suspects_since BIGINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'the snapshot of the last good start',
    suspect_files  VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'changed between that and its failed start',
    suspect_paths  VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'the settings among them, for a restore',
    old_program    VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'it was replaced, and still runs',
    pending_step   VARCHAR(31) NOT NULL DEFAULT '' COMMENT 'what a changed configuration still needs',
    pending_for    VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'the options or the path that need it',
    answered_ips   INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'a bit for each floating IP: a neighbour answers',
    silent_ips     INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'the same: none answers',
    neighbours     VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'the silent ones, else all that it asks',
    ip_conflict    VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'another machine answers for a floating IP',
    proven_fence   INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'digest of the hooks that passed a forced stop',
    conditions     VARCHAR(3071) NOT NULL DEFAULT '' COMMENT 'JSON: all that is wrong with the member',
    command_identity VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'what the process of controller_command runs',
    nodes          VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'the database nodes on which the member depends',
    PRIMARY KEY (lease, member)
) ENGINE = InnoDB;

-- The last run of each timer of the controller (R37). The times are those of the leader's wall clock. No job
-- waits for its row, so a row may lack the last runs, unless stopped_at is set.
CREATE TABLE IF NOT EXISTS galera_lease.timer (
    lease         VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    name          VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    job           VARCHAR(255) CHARACTER SET ascii COLLATE ascii_bin NOT NULL
                  COMMENT 'the unit that it starts',
    outcome       ENUM('none', 'running', 'ended', 'killed', 'unknown') CHARACTER SET ascii NOT NULL,
    started_at    DATETIME(3) NULL,
    ended_at      DATETIME(3) NULL,
    covered_until DATETIME(3) NOT NULL COMMENT 'each time up to this one has run, or is in the history',
    stopped_at    DATETIME(3) NULL COMMENT 'the stop is confirmed: this epoch has started no later run',
    epoch         BIGINT UNSIGNED NOT NULL COMMENT 'of the leader that wrote the row',
    next_at       DATETIME(3) NULL COMMENT 'the leader starts the next run then, and not sooner',
    next_epoch    BIGINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'next_at counts only if this equals epoch',
    noted_at      DATETIME(3) NULL COMMENT 'when the leader made this row',
    paused_until  DATETIME(3) NULL COMMENT 'an operator waits for the end of the job, so no new run begins',
    PRIMARY KEY (lease, name)
) ENGINE = InnoDB;

-- The newest runs of each job: of a timer's unit, or of a command (R40). Each row carries the state of its job
-- forward. The times are those of the member's wall clock.
CREATE TABLE IF NOT EXISTS galera_lease.run (
    lease       VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    job         VARBINARY(255) NOT NULL,
    epoch       BIGINT UNSIGNED NOT NULL,
    number      BIGINT UNSIGNED NOT NULL COMMENT 'rises within an epoch; 0: a command',
    member      VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    started_at  DATETIME(3) NOT NULL,
    duration_ms BIGINT UNSIGNED NULL,
    outcome     ENUM('running', 'good', 'failed', 'killed', 'unknown') CHARACTER SET ascii NOT NULL,
    exit_status SMALLINT UNSIGNED NULL COMMENT '128 plus the number of a signal',
    cause       VARCHAR(63) NOT NULL DEFAULT '' COMMENT 'of a failure, if the status does not tell',
    failures    INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'in a row; 0 after a good run, or alarm_ack',
    is_news     BOOLEAN NOT NULL DEFAULT FALSE COMMENT 'the first failure, or the first good run after one',
    good_at     DATETIME(3) NULL COMMENT 'the start of the last good run',
    PRIMARY KEY (lease, job, epoch, number)
) ENGINE = InnoDB;

-- The keys of run --once and --once-per (R38). Only its owner changes a row.
CREATE TABLE IF NOT EXISTS galera_lease.run_key (
    lease       VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    name        VARBINARY(255) NOT NULL,
    period      BIGINT UNSIGNED NOT NULL COMMENT 'of --once-per: its beginning, in seconds; else 0',
    owner       BINARY(16) NOT NULL COMMENT 'the incarnation that has taken it',
    member      VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    epoch       BIGINT UNSIGNED NOT NULL,
    taken_at    DATETIME(3) NOT NULL,
    keep_until  DATETIME(3) NULL COMMENT 'NULL: until newer keys replace it',
    state       ENUM('taken', 'running', 'ended', 'killed') CHARACTER SET ascii NOT NULL,
    exit_status SMALLINT UNSIGNED NULL,
    PRIMARY KEY (lease, name, period),
    KEY run_key_age (lease, keep_until, epoch)
) ENGINE = InnoDB;

-- The leases that were made or used for commands (R38). Read it through the view command_leases.
CREATE TABLE IF NOT EXISTS galera_lease.command_mark (
    lease VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    PRIMARY KEY (lease)
) ENGINE = InnoDB;

-- The members that take part in no election (R41). A row needs no row in member: a command has none.
CREATE TABLE IF NOT EXISTS galera_lease.drain (
    lease      VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    member     VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    drained_at DATETIME(3) NOT NULL,
    drained_by VARCHAR(255) NOT NULL,
    reason     VARCHAR(255) NOT NULL,
    PRIMARY KEY (lease, member)
) ENGINE = InnoDB;

-- Operators' requests. The leader claims a request before it acts, so none runs twice.
CREATE TABLE IF NOT EXISTS galera_lease.request (
    id          BIGINT UNSIGNED NOT NULL AUTO_INCREMENT,
    lease       VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    action      ENUM('step_down', 'switchover', 'hold', 'unhold', 'ack', 'release')
                CHARACTER SET ascii NOT NULL,
    target      VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT '',
    hold_ms     INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'hold: for how long, from its claim on',
    epoch       BIGINT UNSIGNED NOT NULL COMMENT 'of the lease when it was asked',
    who         VARCHAR(255) NOT NULL COMMENT 'the account that called, and from which host',
    why         VARCHAR(255) NOT NULL DEFAULT '',
    asked_at    DATETIME(3) NOT NULL,
    claimed_by  VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT '',
    claimed_at  DATETIME(3) NULL,
    outcome     VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'begins with done, refused or unknown',
    finished_at DATETIME(3) NULL,
    origin      VARCHAR(15) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT ''
                COMMENT 'operator, stop, failback or drill; empty: not said',
    drill_id    BIGINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'random: the same for all requests of one drill',
    drill_epoch BIGINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'the drill caused the later epochs up to this one',
    drill_until DATETIME(3) NULL COMMENT 'the drill counts as running until then',
    login       VARCHAR(255) NOT NULL DEFAULT '' COMMENT 'user@host, as the verb has said it',
    PRIMARY KEY (id),
    KEY request_open (lease, claimed_by, id),
    KEY request_unanswered (lease, outcome(1)),
    KEY request_age (lease, asked_at),
    KEY request_epoch (lease, epoch)
) ENGINE = InnoDB;
-- Older tables lack these indexes.
ALTER TABLE galera_lease.request ADD INDEX IF NOT EXISTS request_unanswered (lease, outcome(1));
ALTER TABLE galera_lease.request ADD INDEX IF NOT EXISTS request_age (lease, asked_at);
ALTER TABLE galera_lease.request ADD INDEX IF NOT EXISTS request_epoch (lease, epoch);

-- File sync (R18): the newest snapshot of each lease. Members trust only sealed columns, which are encrypted
-- and authenticated with a key that the database does not have. The others are for display.
CREATE TABLE IF NOT EXISTS galera_lease.file_head (
    lease       VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    token       BIGINT UNSIGNED NOT NULL COMMENT 'random; each write compares and sets it',
    sealed      VARBINARY(1024) NULL COMMENT 'NULL: nothing is stored yet',
    restore     VARBINARY(128) NULL COMMENT 'sealed: the next start applies this snapshot',
    snapshot    BIGINT UNSIGNED NOT NULL DEFAULT 0,
    proven      BIGINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'the last snapshot with a healthy minute after it',
    owner       VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT '',
    chunk_bytes BIGINT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'counted against the quota',
    directories INT UNSIGNED NULL COMMENT 'of the snapshot; NULL: its sidecar did not say',
    busiest     VARBINARY(512) NULL COMMENT 'sealed: the file that causes the most writes',
    day_bytes   DOUBLE NOT NULL DEFAULT 0 COMMENT 'written, without seeds; decays by 1/e in a day',
    burst_bytes DOUBLE NOT NULL DEFAULT 0 COMMENT 'written; decays by 1/e in 580 s',
    counted_from DATETIME(3) NULL COMMENT 'when these two sums began',
    counted_at  DATETIME(3) NULL COMMENT 'when they had these values',
    PRIMARY KEY (lease)
) ENGINE = InnoDB;

CREATE TABLE IF NOT EXISTS galera_lease.file_snapshot (
    lease     VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    number    BIGINT UNSIGNED NOT NULL,
    epoch     BIGINT UNSIGNED NOT NULL,
    member    VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    stored_at DATETIME(3) NOT NULL,
    files     INT UNSIGNED NOT NULL,
    bytes     BIGINT UNSIGNED NOT NULL,
    torn      BOOLEAN NOT NULL COMMENT 'the files kept changing while they were read',
    sealed    VARBINARY(1024) NOT NULL,
    PRIMARY KEY (lease, number)
) ENGINE = InnoDB;

-- The last good start, and the snapshot with which it began (R24). If it crashes early, the previous one
-- counts.
CREATE TABLE IF NOT EXISTS galera_lease.file_start (
    lease             VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    epoch             BIGINT UNSIGNED NOT NULL,
    snapshot          BIGINT UNSIGNED NOT NULL COMMENT '0: not known',
    previous_epoch    BIGINT UNSIGNED NOT NULL,
    previous_snapshot BIGINT UNSIGNED NOT NULL,
    PRIMARY KEY (lease)
) ENGINE = InnoDB;

CREATE TABLE IF NOT EXISTS galera_lease.file_chunk (
    lease  VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    id     BINARY(16) NOT NULL COMMENT 'a keyed hash of the content',
    size   INT UNSIGNED NOT NULL COMMENT 'of sealed',
    sealed MEDIUMBLOB NOT NULL,
    PRIMARY KEY (lease, id)
) ENGINE = InnoDB;

-- A member has a row only while it has files that are not stored, or a problem with them. An owner's number
-- is the snapshot that lacks its changes.
CREATE TABLE IF NOT EXISTS galera_lease.file_member (
    lease       VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    member      VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    preference  TINYINT UNSIGNED NOT NULL COMMENT '1 has unstored changes, 2 is ahead of the head, 3 seeds',
    epoch       BIGINT UNSIGNED NOT NULL COMMENT 'of its record, if that is ahead',
    number      BIGINT UNSIGNED NOT NULL,
    unstored_at DATETIME(3) NULL COMMENT 'of the oldest change that is not stored',
    problem     VARCHAR(255) NOT NULL,
    remedy      VARCHAR(255) NOT NULL,
    PRIMARY KEY (lease, member)
) ENGINE = InnoDB;

-- The results of galera-lease selftest (R21): the last pass or failure, and a later inconclusive run.
CREATE TABLE IF NOT EXISTS galera_lease.selftest (
    result    ENUM('passed', 'failed', 'inconclusive') CHARACTER SET ascii NOT NULL,
    cluster   VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'wsrep_cluster_state_uuid',
    version   VARCHAR(63) NOT NULL COMMENT 'of the server',
    revision  INT UNSIGNED NOT NULL COMMENT 'of the schema',
    detail    VARCHAR(255) NOT NULL,
    tested_at DATETIME(3) NOT NULL,
    tested_by VARCHAR(255) NOT NULL,
    PRIMARY KEY (result)
) ENGINE = InnoDB;

-- Its scratch tables, empty between runs. The last two must have the keys of epoch and guard.
CREATE TABLE IF NOT EXISTS galera_lease.selftest_row (
    run   BIGINT UNSIGNED NOT NULL,
    id    SMALLINT UNSIGNED NOT NULL,
    value BIGINT UNSIGNED NOT NULL,
    PRIMARY KEY (run, id)
) ENGINE = InnoDB;

CREATE TABLE IF NOT EXISTS galera_lease.selftest_epoch (
    name  VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    epoch BIGINT UNSIGNED NOT NULL,
    PRIMARY KEY (name, epoch)
) ENGINE = InnoDB;

CREATE TABLE IF NOT EXISTS galera_lease.selftest_guard (
    id    BINARY(16) NOT NULL,
    name  VARCHAR(63) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
    epoch BIGINT UNSIGNED NOT NULL,
    PRIMARY KEY (id),
    KEY selftest_epoch (name, epoch),
    CONSTRAINT selftest_epoch FOREIGN KEY (name, epoch) REFERENCES galera_lease.selftest_epoch (name, epoch)
        ON DELETE RESTRICT ON UPDATE RESTRICT
) ENGINE = InnoDB;

CREATE TABLE IF NOT EXISTS galera_lease.schema_version (
    version    INT UNSIGNED NOT NULL,
    applied_at DATETIME(3) NOT NULL,
    PRIMARY KEY (version)
) ENGINE = InnoDB;

-- The cluster that the leases belong to: one row, written by 90_cluster.sql.
CREATE TABLE IF NOT EXISTS galera_lease.cluster (
    id          TINYINT UNSIGNED NOT NULL,
    uuid        VARCHAR(36) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'wsrep_cluster_state_uuid',
    accepted_at DATETIME(3) NOT NULL,
    PRIMARY KEY (id)
) ENGINE = InnoDB;

-- The revision and digests of each view and routine. init replaces an object that differs from its own text,
-- unless a later revision wrote it. The row SCHEMA has the revision of the whole schema.
CREATE TABLE IF NOT EXISTS galera_lease.schema_code (
    object   VARCHAR(80) CHARACTER SET ascii COLLATE ascii_bin NOT NULL COMMENT 'like VIEW leader',
    revision INT UNSIGNED NOT NULL DEFAULT 0 COMMENT 'that wrote it last',
    source   CHAR(32) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT ''
             COMMENT 'digest of the statement that made it',
    shown    CHAR(32) CHARACTER SET ascii COLLATE ascii_bin NOT NULL DEFAULT ''
             COMMENT 'digest of what the server showed of it then',
    PRIMARY KEY (object)
) ENGINE = InnoDB;
