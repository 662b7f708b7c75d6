"""Breaks the database, a connection, a disk or a sidecar."""
