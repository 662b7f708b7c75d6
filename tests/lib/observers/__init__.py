"""Watches a run from outside, and judges it."""
