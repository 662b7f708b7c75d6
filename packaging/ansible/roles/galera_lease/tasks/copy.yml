---
- name: Look for them on the first host
  ansible.builtin.stat:
    path: "{{ item }}"
    follow: true
    get_checksum: false
  loop: "{{ galera_lease_text.content | default('') | b64decode | galera_lease_files(galera_lease_name) }}"
  register: galera_lease_found
  when: inventory_hostname == galera_lease_first.name

- name: Read them
  ansible.builtin.slurp:
    src: "{{ item.item }}"
  loop: "{{ galera_lease_found.results }}"
  register: galera_lease_secrets
  when: inventory_hostname == galera_lease_first.name and item.stat.exists
  no_log: true

- name: Make their directory
  ansible.builtin.file:
    path: /etc/galera-lease
    state: directory
    mode: "0755"
  when: not galera_lease_host.configured and inventory_hostname != galera_lease_first.name

- name: Write those that this host lacks
  ansible.builtin.copy:
    content: "{{ item.content | b64decode }}"
    dest: "{{ item.source }}"
    force: false
    mode: "{{ item.item.stat.mode }}"
  loop: >-
    {{ hostvars[galera_lease_first.name].galera_lease_secrets.results
       | selectattr('content', 'defined') | list }}
  register: galera_lease_copies
  when: inventory_hostname != galera_lease_first.name
  no_log: true
  diff: false
