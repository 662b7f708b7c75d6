---
argument_specs:
  main:
    short_description: Install, enable, configure and upgrade galera-lease on all hosts of one lease
    options:
      galera_lease_name:
        description: The name of the lease.
        type: str
        required: true
      galera_lease_package:
        description: The Debian package, on the control node. If it is empty, the role installs nothing.
        type: str
      galera_lease_units:
        description: The controller's systemd units. Only the first setup uses them.
        type: list
        elements: str
      galera_lease_command:
        description: >-
          Or the command that runs the controller in the foreground. To change it later, put
          controller_command into galera_lease_settings.
        type: str
      galera_lease_sync:
        description: Paths that move with the lease. The role adds paths, and never removes one.
        type: list
        elements: str
      galera_lease_sync_exclude:
        description: Patterns for what does not move.
        type: list
        elements: str
      galera_lease_settings:
        description: >-
          Options of galera-lease.conf(5), also promote_command and the others for start and stop scripts.
          One that you take out gets its earlier value back.
        type: dict
      galera_lease_first_host:
        description: The host whose controller and files count at the first setup.
        type: str
      galera_lease_enable_flags:
        description: More flags for the first enable, such as --no-tls or --adopt.
        type: list
        elements: str
      galera_lease_init_flags:
        description: Flags for the first enable and for init, such as --user and --password-file.
        type: list
        elements: str
      galera_lease_replicas_ready:
        description: >-
          Each asynchronous replica with a filter has taken the step of docs/dba.md. If false, an installation
          or an upgrade of the schema fails at a sign of a replica.
        type: bool
      galera_lease_allow_handover:
        description: If false, the play fails when the leader needs a restart.
        type: bool
