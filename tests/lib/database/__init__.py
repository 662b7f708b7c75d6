"""Works on the database by SQL, as a sidecar, an application or a DBA would."""
