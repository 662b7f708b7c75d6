"""Runs the product: sidecars, verbs and hooks, of this build and of the last release."""
