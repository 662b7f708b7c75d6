---
# meta/argument_specs.yml explains each variable.
galera_lease_package: ""
galera_lease_units: []
galera_lease_command: ""
galera_lease_sync: []
galera_lease_sync_exclude: []
galera_lease_settings: {}
galera_lease_first_host: ""
galera_lease_enable_flags: []
galera_lease_init_flags: []
galera_lease_replicas_ready: false
galera_lease_allow_handover: true
