---
- name: Run cmon on one host at a time
  hosts: controllers
  become: true
  gather_facts: false
  roles:
    - role: galera_lease
      galera_lease_name: cmon
      galera_lease_package: galera-lease.deb
      galera_lease_units: [cmon.service]
      galera_lease_sync: [/etc/cmon.d]
      galera_lease_settings:
        floating_ip: 10.0.0.100/24
        prefer: [node2, node1]
