---
- name: Look for the configuration
  ansible.builtin.stat:
    path: "{{ galera_lease_config }}"
  register: galera_lease_file

- name: Ask the sidecar
  ansible.builtin.command: galera-lease status --json --lease {{ galera_lease_name | quote }}
  register: galera_lease_status
  check_mode: false
  changed_when: false
  failed_when: false

- name: Look at the program that it runs
  ansible.builtin.command: readlink /proc/{{ (galera_lease_status.stdout | from_json).pid }}/exe
  register: galera_lease_program
  when: galera_lease_status.stdout | length > 0
  check_mode: false
  changed_when: false
  failed_when: false

- name: Look for a running controller  # noqa: command-instead-of-module (it asks about several units)
  ansible.builtin.command: systemctl is-active {{ galera_lease_units | map('quote') | join(' ') }}
  register: galera_lease_active
  when: galera_lease_units | length > 0
  check_mode: false
  changed_when: false
  failed_when: false

- name: Look for the process of the pid file
  ansible.builtin.shell: >-
    read -r pid rest <{{ galera_lease_settings.pid_file | quote }};
    test "$pid" -gt 1 && test -d "/proc/$pid"
  register: galera_lease_daemon
  when: galera_lease_settings.pid_file | default('') | length > 0
  check_mode: false
  changed_when: false
  failed_when: false

- name: Sum up this host
  ansible.builtin.set_fact:
    galera_lease_host:
      name: "{{ inventory_hostname }}"
      configured: "{{ galera_lease_file.stat.exists }}"
      active: "{{ galera_lease_active.rc | default(1) == 0 or galera_lease_daemon.rc | default(1) == 0 }}"
      old_build: "{{ '(deleted)' in galera_lease_program.stdout | default('') }}"
      leads: >-
        {{ galera_lease_program.rc | default(1) == 0
           and (galera_lease_status.stdout | from_json).role in ['promoting', 'leader'] }}
