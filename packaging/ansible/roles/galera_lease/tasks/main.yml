---
- name: Manage the lease {{ galera_lease_name }}
  any_errors_fatal: true
  block:
    - name: Check the play
      ansible.builtin.assert:
        that:
          - ansible_play_batch | sort == ansible_play_hosts_all | sort
          - galera_lease_first_host in ansible_play_hosts + ['']
        fail_msg: >-
          The role orders the hosts itself. Leave out "serial". All hosts must be reachable, and
          galera_lease_first_host must be one of them.
        quiet: true

    - name: Install
      ansible.builtin.import_tasks: install.yml
      when: galera_lease_package | length > 0

    # --check has not installed the program that would have to answer.
    - name: Set up
      ansible.builtin.include_tasks: setup.yml
      when: not ansible_check_mode or galera_lease_results | select('changed') | list | length == 0
      vars:
        galera_lease_results: >-
          {{ ansible_play_hosts | map('extract', hostvars, 'galera_lease_copied') | list
             + ansible_play_hosts | map('extract', hostvars, 'galera_lease_installed') | list }}
