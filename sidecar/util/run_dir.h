#pragma once
/*
 * The files in run_dir. Other versions and users' copies of our hooks use them, too, so the names must stay.
 * The hook event-scheduler adds event-scheduler.started.
 */

/* ---- the sidecar ---- */
#define RUN_STATUS       "status.json"  /* report/view_json.h */
#define RUN_LEADS        "leads"        /* lease/state/leader_file.h */
#define RUN_OWNER        "owner"        /* which sidecar uses this directory (daemon/directories.h) */
#define RUN_INCARNATION  "incarnation"  /* the id of the sidecar's last run */
#define RUN_OPTIONS      "options"      /* config/running.h */
#define RUN_CONFIG_LINK  "config"       /* to its configuration, if --lease would not find that */
#define RUN_WEB_SOCKET   "web"          /* daemon/web/relay_protocol.h */
#define RUN_ADOPT        "adopt"        /* lease/state/adoption.h */
#define RUN_PROMOTING    "promoting"    /* exists while a promote hook runs */
#define RUN_ASSERT_TRACE "assert.trace" /* the last steps before a failed assertion */
#define RUN_FLOATING_IPS "floating-ips" /* a directory (optional/address/owned.h) */
/* Asks the sidecar to restart for a changed sandbox. It waits until that would stop no controller. */
#define RUN_RESTART "restart-as-follower"
/*
 * Locked during a reload of the sidecar's service. If `enable` holds the lock, the reload skips the steps
 * that `enable` has just done. The sidecar does not restart during the lock, because systemd would report the
 * reload as failed.
 */
#define RUN_RELOAD_LOCK "reload.lock"

/* ---- the database ---- */
#define RUN_SIGHTINGS        "sightings"  /* database/facts/sightings.h */
#define RUN_BACKOFF_PREFIX   "backoff."   /* and a hash of the endpoint (database/link/backoff.h) */
#define RUN_ADDRESSES_PREFIX "addresses." /* and a hash of the name (database/link/resolver.h) */

/* ---- the guardian ---- */
#define RUN_GUARDIAN          "guardian"          /* the pid and start time of sidecar and guardian */
#define RUN_WATCHDOG          "watchdog"          /* the path of the device that was started */
#define RUN_WATCHDOG_SETTINGS "watchdog.settings" /* its "TIMEOUT PRETIMEOUT" before the start */
/* "EPOCH TIME REASON" of a fence that outlasted its sidecar. The next start reports it. */
#define RUN_FENCED "fenced"
/*
 * A new sidecar may renew the lease while the old guardian still fences (R7.8). It writes the new
 * lease_end_ns here, so that the guardian does not report its fence as late.
 */
#define RUN_KEPT_UNTIL "kept-until"

/* ---- any controller; a "record" has the format of controller/record.h ---- */
#define RUN_TREE_PREFIX       "controller."       /* and the number of the part (controller/proc/tree.h) */
#define RUN_CONTROLLER_EXIT   "controller.exit"   /* "EPOCH TEXT" */
#define RUN_CONTROLLER_FORCED "controller.forced" /* "TEXT" */
#define RUN_PAUSED            "paused"            /* a record of the frozen cgroups */

/* ---- a command, or scripts ---- */
#define RUN_PROCESS_RECORD  "process.record"  /* the cgroup, and the main process of a command */
#define RUN_COPY_RECORD     "copy.record"     /* a probable copy that is being stopped */
#define RUN_ROGUE_RECORD    "rogue.record"    /* the process that a hook has last reported as a rogue */
#define RUN_CONTROLLER_LOG  "controller.log"  /* controller/controller_log.h */
#define RUN_USER            "user"            /* controller/proc/user.h */
#define RUN_IDENTITY        "identity"        /* controller/identity.h */
#define RUN_HOLDER_IDENTITY "identity.holder" /* the one that the last holder has published */
#define RUN_START_CONTEXT   "start-as-before" /* cli/setup/start_context.h */
#define RUN_NODES           "nodes"           /* daemon/command/known_nodes.h */
/* "BOOT PID START PART". PART is the tree's number, empty without a supervisor, or "none" after the stop. */
#define RUN_PROCESS_STARTED "process.started"
/* The path of the command's log. A hook removes this file when it stops the command or reports its end. */
#define RUN_UNREPORTED_LOG "process.output"
/* The same path. It is not removed at a stop, so that the sidecar can name the log in its reports. */
#define RUN_LOG_PATH "process.log"

/* ---- units (controller/unit.h) ---- */
#define RUN_GATE "only-galera-lease-starts-it" /* systemd shows this name in a refusal */
#define RUN_CLOSED_GATE                                                                                      \
    "unit.closed" /* the last gate, until the timers and sockets are known to have stopped */
#define RUN_STARTED_DIR    "started-by-galera-lease" /* a file for each daemon that may not start again */
#define RUN_UNIT_ENV       "controller.env"          /* the lease variables for the units */
#define RUN_UNIT_RECORD    "unit.record"
#define RUN_UNIT_NAMES     "unit.cgroup" /* its second line: the configured units of that record */
#define RUN_UNIT_CANCELLED "unit.cancelled"
#define RUN_UNIT_DETACHED  "unit.detached"
#define RUN_ESCAPED_PREFIX "unit.escaped." /* and the boot id (controller/escaped.h) */

/* ---- timers (controller/systemd/timer_run.h) ---- */
#define RUN_TIMERS_ORDER  "timers.order"  /* for the promote hook: what the row and the claim show */
#define RUN_TIMERS_START  "timers.start"  /* from it: the gaps, and the plans, which the keeper updates */
#define RUN_TIMERS_BLOCKS "timers.blocks" /* a directory (controller/systemd/timer_keeper.h) */
#define RUN_TIMERS_STOP   "timers.stop"   /* from the demote or the fence hook: the last run */

/* ---- a package's upgrade (controller/systemd/package_stop.h) ---- */
#define RUN_PACKAGE_STOPPED    "package.stopped"
#define RUN_PACKAGE_OTHERS_RUN "package.others-run"
#define RUN_PACKAGE_LOCK       "package.lock"
#define RUN_PACKAGE_RELEASED   "package.released"
#define RUN_PACKAGE_AWAITED    "package.awaited"

/* ---- file sync ---- */
#define RUN_SYNC_LOCK   "sync.lock"   /* keeps two workers apart */
#define RUN_SYNC_FIFO   "sync.fifo"   /* optional/files/local.h */
#define RUN_SYNC_WORKER "sync.worker" /* config_sync_digest() in hex and the pid, once the worker listens */
