---
- name: Copy the package
  ansible.builtin.copy:
    src: "{{ galera_lease_package }}"
    dest: /var/cache/galera-lease.deb
    mode: "0644"
  register: galera_lease_copied
  diff: false

- name: Install the package, which restarts nothing
  ansible.builtin.apt:
    deb: /var/cache/galera-lease.deb
  register: galera_lease_installed
  when: not (ansible_check_mode and galera_lease_copied is changed)
