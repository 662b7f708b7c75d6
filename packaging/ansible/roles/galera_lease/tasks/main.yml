---
- name: Manage the lease {{ galera_lease_name }}
  any_errors_fatal: true
  vars:
    # A root login needs no sudo, and a minimal Debian has none.
    ansible_become: "{{ galera_lease_login.stdout | default('0') != '0' }}"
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

    - name: Read the user of the login
      ansible.builtin.command: id -u
      register: galera_lease_login
      check_mode: false
      changed_when: false
      vars:
        ansible_become: false

    - name: Try to become root
      ansible.builtin.command: id -u
      register: galera_lease_become
      when: galera_lease_login.stdout != '0'
      check_mode: false
      changed_when: false
      failed_when: false

    - name: Stop without root
      ansible.builtin.fail:
        msg: >-
          The role needs root, but the login on {{ inventory_hostname }} cannot become root. Log in as root
          (ansible_user=root), or install sudo there and allow this user to run it, or set become_method.
          The host said: {{ (galera_lease_become.module_stdout | default('')
                             ~ galera_lease_become.module_stderr | default('')) | trim or 'nothing' }}
      when: galera_lease_become is not skipped and galera_lease_become.stdout | default('') != '0'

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
