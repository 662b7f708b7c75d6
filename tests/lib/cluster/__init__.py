"""The database servers of a test, and their networks."""
