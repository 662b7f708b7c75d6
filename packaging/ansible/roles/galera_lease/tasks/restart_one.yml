---
# Every host passes through this file, so that the others wait for the one whose turn it is.
- name: Restart the sidecar on {{ galera_lease_turn.name }}
  when: inventory_hostname == galera_lease_turn.name
  block:
    - name: Stop before a handover that is not allowed
      ansible.builtin.fail:
        msg: The leader's sidecar needs a restart. Run galera-lease switchover, and then this play again.
      when: galera_lease_turn.leads and not galera_lease_allow_handover

    - name: Stop before a handover that the new hooks would not cover
      ansible.builtin.fail:
        msg: extra_hooks has changed. Run galera-lease stop, this play again, and galera-lease start.
      when: galera_lease_turn.leads and 'extra_hooks' in galera_lease_turn.needs_restart | default([])

    - name: Hand over
      when: galera_lease_turn.leads and galera_lease_hosts | selectattr('configured') | list | length > 1
      block:
        - name: Wait for a member that can lead
          ansible.builtin.command: galera-lease list --lease {{ galera_lease_name | quote }}
          register: galera_lease_list
          until: "'Accepting heartbeats' in galera_lease_list.stdout"
          retries: 60
          delay: 1
          check_mode: false
          changed_when: false

        # Without --timeout, the verb waits for a job for as long as that runs.
        - name: Move the controller
          ansible.builtin.command: >-
            galera-lease switchover --lease {{ galera_lease_name | quote }} --after-job
            --reason "Ansible restarts the sidecar"
          changed_when: true

    # A sidecar gets its sandbox when it starts, and enable renews that.
    - name: Stop the sidecar
      ansible.builtin.systemd:
        name: galera-lease@{{ galera_lease_name }}
        state: stopped

    - name: Start it again
      ansible.builtin.command: galera-lease enable --lease {{ galera_lease_name | quote }}
      changed_when: true
