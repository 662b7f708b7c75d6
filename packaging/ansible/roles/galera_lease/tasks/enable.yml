---
# The module command would expand $NAME and ~ in each argument. Only ansible-core 2.16 can turn that off.
- name: Create the lease, or add synced paths  # noqa: command-instead-of-shell
  ansible.builtin.shell:
    cmd: >-
      {{ (galera_lease_enable + ([] if galera_lease_first.configured else galera_lease_first_flags))
         | map('quote') | join(' ') }}
  register: galera_lease_added
  when: galera_lease_creates or (galera_lease_host.configured and galera_lease_sync | length > 0)
  check_mode: false
  changed_when: galera_lease_added.rc == 0 and (galera_lease_added.stdout | from_json).changed
  throttle: 1
  vars:
    galera_lease_first_flags: >-
      {{ ['--unit'] | product(galera_lease_units) | flatten
         + (['--command', galera_lease_command] if galera_lease_command else [])
         + galera_lease_settings | galera_lease_flags
         + galera_lease_enable_flags + galera_lease_schema_flags }}

- name: Show its warnings
  ansible.builtin.debug:
    var: galera_lease_added.stderr_lines
  when: "'warning: ' in galera_lease_added.stderr | default('') | lower"

- name: Read the configuration
  ansible.builtin.slurp:
    src: "{{ galera_lease_config }}"
  register: galera_lease_text
  when: galera_lease_host.configured or not ansible_check_mode
  no_log: true

- name: Apply the settings
  when: galera_lease_text is not skipped
  block:
    - name: Write the settings  # noqa: risky-file-permissions (the file exists, and keeps its mode)
      ansible.builtin.copy:
        content: >-
          {{ galera_lease_text.content | b64decode
             | galera_lease_apply(galera_lease_settings, galera_lease_creates | bool) }}
        dest: "{{ galera_lease_config }}"
        validate: galera-lease run --print-config --config %s

    - name: Start or reload the sidecar  # noqa: command-instead-of-shell
      ansible.builtin.shell:
        cmd: "{{ (galera_lease_enable + galera_lease_same_command) | map('quote') | join(' ') }}"
      vars:
        # enable refuses another command than the lease has. Otherwise the play would ignore a new one.
        galera_lease_same_command: >-
          {{ ['--command', galera_lease_command]
             if galera_lease_command and 'controller_command' not in galera_lease_settings else [] }}
      register: galera_lease_run
      check_mode: false
      changed_when: galera_lease_run.rc == 0 and (galera_lease_run.stdout | from_json).changed
      failed_when: false
      throttle: 1

    - name: Put the earlier settings back  # noqa: risky-file-permissions (it keeps its mode)
      ansible.builtin.copy:
        content: "{{ galera_lease_text.content | b64decode }}"
        dest: "{{ galera_lease_config }}"
      when: galera_lease_run.rc != 0

    - name: Stop if enable has failed
      ansible.builtin.fail:
        msg: "{{ galera_lease_run.stderr }}"
      when: galera_lease_run.rc != 0

    - name: Show the warnings of enable
      ansible.builtin.debug:
        var: galera_lease_run.stderr_lines
      when: "'warning: ' in galera_lease_run.stderr | lower"

    - name: Note the options that need a restart
      ansible.builtin.set_fact:
        galera_lease_host: "{{ galera_lease_host | combine(galera_lease_news) }}"
      vars:
        galera_lease_news:
          configured: true
          needs_restart: "{{ (galera_lease_run.stdout | from_json).needs_restart }}"
          leads: "{{ (galera_lease_run.stdout | from_json).role in ['promoting', 'leader'] }}"
