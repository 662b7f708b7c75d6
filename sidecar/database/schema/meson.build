# What init creates, repairs and prints: the statements of sql/, the lease row and the accounts.
libschema = static_library('schema',
  'access.c', 'accounts.c', 'apply.c', 'confine.c', 'grants.c', 'layout.c', 'lock.c', 'login.c',
  'migration.c', 'password.c', 'previous.c', 'print.c', 'proof.c', 'proof_accounts.c', 'pulse.c',
  'replicas.c', 'rights.c', 'sha2_password.c', 'sink.c', 'survey.c', 'work.c',
  schema_parts_c,
  dependencies: [db_dep, dep_crypto])
schema_dep = declare_dependency(link_with: libschema, dependencies: [db_dep, dep_crypto])
