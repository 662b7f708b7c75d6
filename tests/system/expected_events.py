"""The expected log story of each fault test: which member did what, for which reason, with which epoch, in
order. L is the first member that matches the first part with an L; O is another member. Other log lines may
come in between. A test can have several parallel stories, because a new leader may take the lease before the
old leader's release is confirmed. The logs must contain the stories, and the history must not contradict the
logs (lib/event_log.py)."""
FAULTS = ("test_sidecar", "test_cluster", "test_faults", "test_manual_edits", "test_disk", "test_roles",
          "test_endpoints", "test_history", "test_hold", "test_eligibility")

LED = "L acquired free 1; L promoting free 1; L leading free 1"
ENDED = "; L demoting shutdown *"
NOTHING = LED + ENDED  # one term as leader, without incidents
EXPIRED = "; O acquired expired 2; O promoting expired 2"
HANDED = "; O acquired free 2; O promoting free 2"
RESUMED = "; L acquired resume 1; L promoting resume 2"
CUT = LED + "; L demoting deadline 1"
DIED = LED + "; L fence sidecar-died 1"
TWIN = LED + "; L lost twin 1; L fenced twin *; L fence ordered 1; L stopped twin *"


def left(reason, started=LED, then=HANDED, forced=""):
    """L stops for that reason, and gives the lease back; O goes on."""
    stop = f"L demoting {reason} 1{forced}; L stopped {reason} 1"
    return f"{started}; {stop}{then}", f"{stop}; L released {reason} 1"


FORCED = "; L unstopped step-down 1; L fence ordered 1"

ACCOUNTS = {
    # test_sidecar
    "test_simultaneous_start_elects_one_leader": NOTHING,
    "test_follower_restart_does_not_affect_leader": NOTHING,
    "test_killed_sidecar_is_fenced_and_resumes": DIED + "; L fenced sidecar-died 1" + RESUMED,
    "test_lease_fails_over_when_sidecar_stays_dead": DIED + EXPIRED,
    "test_lease_fails_over_when_sidecar_freezes": LED + "; L fence deadline 1; O acquired expired 2; O promoting "
                                                   "expired 2; L fenced guardian 1; L lost lost 1",
    "test_killed_guardian_is_restarted": NOTHING,
    "test_leader_steps_down_after_guardian_deaths": left("guardian"),
    "test_dead_controller_is_restarted_then_released":
        (LED + "; L demoting unhealthy 1; L stopped unhealthy 1; L promoting unhealthy 2; L leading "
               "unhealthy 2; L demoting unhealthy 2; "
         "L promoting unhealthy 3; L leading unhealthy 3; L demoting unhealthy 3; L stopped unhealthy 3; O "
         "acquired free 4; O promoting free 4",
         "L stopped unhealthy 3; L released unhealthy 3"),
    "test_rogue_controller_is_stopped": LED + "; O rogue rogue *; O demoting rogue *; O "
                                                                "stopped rogue *",
    # by demote itself, or forced where that is too slow
    "test_controller_ignoring_sigterm_is_killed": left("step-down"),
    "test_controller_is_killed_without_cgroups": DIED + EXPIRED,
    "test_hung_fence_script_does_not_block_others": DIED + EXPIRED,
    "test_hung_demote_is_fenced_before_release":
        left("step-down", forced=FORCED),
    "test_step_down_reports_lost_lease": LED + "; L demoting step-down 1; L lost lost 1; L fenced "
                                                         "lost *; L fence ordered 1; L stopped lost *",
    "test_check_exit_1_does_not_confirm_stop": "* unstopped start *",
    "test_guardian_exits_on_sigterm_if_check_fails": "* leading * *",
    "test_another_member_leads_after_failed_promote": left("promote-failed", started="L acquired free 1; L "
                                                                              "promoting free 1"),
    "test_interrupted_promote_is_not_resumed": "L acquired free 1; L promoting free 1" + RESUMED,
    "test_sigterm_releases_lease": left("shutdown"),
    "test_second_sigterm_changes_nothing": left("shutdown", then=""),
    "test_twenty_step_downs_all_hand_over": left("step-down", then="; * stopped step-down 20; * acquired free 21; "
                                                             "* promoting free 21"),
    # test_cluster
    "test_leader_stays_when_its_node_is_killed": NOTHING,
    "test_leader_stays_when_another_node_is_killed": LED + "; L demoting shutdown 1",
    "test_lease_fails_over_when_leader_is_cut_off": LED + "; L demoting deadline 1" + EXPIRED,
    "test_lease_recovers_after_cluster_restart": CUT + "; * acquired * 2; * leading * *",
    # test_faults, test_manual_edits, test_disk, test_roles
    "test_controller_stops_without_quorum": CUT + "; * acquired * 2; * promoting * 2",
    "test_leader_stays_when_commit_outcome_is_unknown": NOTHING,
    "test_controller_stops_in_long_flow_control": LED + "; L demoting deadline 1; * acquired * 2; * "
                                                      "promoting * 2",
    "test_controller_stops_in_long_ddl": LED + "; L demoting deadline 1; * acquired * 2; * promoting * 2",
    "test_controller_stops_when_schema_is_dropped": CUT + "; * acquired free 2; * promoting free 2",
    "test_sidecar_exits_on_unknown_schema_version": NOTHING,
    "test_controller_stops_on_unknown_schema_version": LED + "; L demoting deadline 1; * acquired * 2; * "
                                                            "promoting * 2",
    "test_sidecar_waits_for_quorum_at_start": NOTHING,
    "test_follower_takes_over_after_manual_edit[row_deleted]": DIED + "; O regression regression *; O "
                                                                      "acquired free 2; O promoting free 2",
    "test_follower_takes_over_after_manual_edit[row_edited]": DIED + EXPIRED,
    "test_follower_takes_over_after_manual_edit[schema_dropped]": DIED + "; O acquired free 2; O promoting "
                                                                         "free 2",
    "test_follower_takes_over_after_manual_edit[epoch_lowered]": DIED + "; O regression regression *; O "
                                                                        "acquired expired 2; O promoting "
                                                                        "expired 2",
    "test_follower_takes_over_after_manual_edit[ttl_absurd]": DIED + HANDED,
    # the logs' times do not fit together
    "test_wall_clock_jump_does_not_affect_lease": (DIED, "O acquired expired 2; O promoting expired 2"),
    "test_history_is_pruned_after_history_days": NOTHING,
    "test_release_waits_for_writable_state_dir": left("step-down"),
    "test_unhold_on_full_disk_blocks_no_later_request": LED + "; L hold hold 1; L demoting "
                                                                         "step-down 1; L stopped step-down 1",
    "test_promotion_waits_for_space_in_state_dir": NOTHING,
    "test_promotion_waits_until_epoch_is_saved": NOTHING,
    "test_sidecar_exits_if_state_dir_is_read_only": NOTHING,
    "test_fence_does_not_wait_for_hung_log_disk":  # two processes wait for the same disk
        (LED + "; L lost twin 1; L fenced twin *; L stopped twin *; * acquired expired 2; * promoting "
               "expired 2",
         "L lost twin 1; L fence ordered 1; L stopped twin *"),
    "test_invalid_state_file_is_not_resumed[truncated]":
        DIED + "; L stopped start *; * acquired expired 2; * promoting expired 2",
    # L releases the lease of its earlier boot after a watch of its own (R12). That watch may end first.
    "test_invalid_state_file_is_not_resumed[another_boot]":
        DIED + "; L stopped start *; * acquired * 2; * promoting * 2",
    "test_sigterm_ends_sidecar_in_every_role[boot]": "* leading * *",
    "test_sigterm_ends_sidecar_in_every_role[follower]": LED + "; O stopped start *; L demoting shutdown 1",
    "test_sigterm_ends_sidecar_in_every_role[acquiring]": ("L acquired free 1; O leading * *", "L acquired free 1; L "
                                                                                     "released shutdown 1"),
    "test_sigterm_ends_sidecar_in_every_role[promoting]":
        left("shutdown", started="L acquired free 1; L promoting free 1"),
    "test_sigterm_ends_sidecar_in_every_role[leader]": left("shutdown"),
    "test_sigterm_ends_sidecar_in_every_role[demoting]": left("step-down"),
    "test_sigterm_ends_sidecar_in_every_role[fenced]": TWIN + EXPIRED,
    "test_lease_recovers_from_kill_in_every_role[boot-at_once]": "* leading * *",
    "test_lease_recovers_from_kill_in_every_role[boot-after_ttl]": "* leading * *",
    "test_lease_recovers_from_kill_in_every_role[follower-at_once]": NOTHING,
    "test_lease_recovers_from_kill_in_every_role[follower-after_ttl]": NOTHING,
    "test_lease_recovers_from_kill_in_every_role[acquiring-at_once]": "* leading * *",
    "test_lease_recovers_from_kill_in_every_role[acquiring-after_ttl]": "* leading * *",
    "test_lease_recovers_from_kill_in_every_role[promoting-at_once]": "L acquired free 1; L promoting free 1; L fence * 1; * "
                                                    "promoting * 2",
    "test_lease_recovers_from_kill_in_every_role[promoting-after_ttl]": "L acquired free 1; L promoting free 1; L fence "
                                                      "sidecar-died 1" + EXPIRED,
    "test_lease_recovers_from_kill_in_every_role[leader-at_once]": DIED + "; * promoting * 2",
    "test_lease_recovers_from_kill_in_every_role[leader-after_ttl]": DIED + EXPIRED,
    "test_lease_recovers_from_kill_in_every_role[demoting-at_once]": LED + "; L demoting step-down 1; L fence sidecar-died 1; "
                                                         "* promoting * 2",
    "test_lease_recovers_from_kill_in_every_role[demoting-after_ttl]": LED + "; L demoting step-down 1; L fence "
                                                           "sidecar-died 1" + EXPIRED,
    "test_lease_recovers_from_kill_in_every_role[fenced-at_once]": LED + "; L lost twin 1; L fenced twin *; L fence * 1; * "
                                                       "promoting * 2",
    "test_lease_recovers_from_kill_in_every_role[fenced-after_ttl]": LED + "; L lost twin 1; L fenced twin *; L "
                                                         "fence * 1" + EXPIRED,
    "test_leader_survives_short_freeze": NOTHING,
    # test_endpoints
    "test_leader_switches_away_from_faulty_endpoint": NOTHING,
    "test_follower_takes_over_despite_faulty_endpoint": DIED + EXPIRED,
    "test_follower_does_not_wait_for_silent_endpoint": LED,
    "test_leader_fails_back_to_first_endpoint": LED,
    "test_leader_stays_when_its_node_refuses_writes": LED + "; L demoting shutdown 1",
    "test_verbs_write_through_writable_endpoint":
        LED + "; L hold hold 1; L demoting step-down 1; L stopped step-down 1; L released step-down 1",
    "test_member_leads_when_first_endpoint_is_full": NOTHING,
    "test_leader_stays_when_its_node_is_full": NOTHING,
    "test_leader_stays_through_password_rotation": NOTHING,
    "test_leader_stops_until_password_is_fixed": CUT + "; L acquired free 2; L promoting free 2",
    "test_member_follows_if_password_is_wrong_at_start": "L stopped start 0",
    # test_history
    "test_history_is_flushed_at_exit_after_outage": CUT,
    "test_history_records_step_down": left("step-down"),
    "test_lowered_epoch_raises_lasting_alarm":
        left("step-down", then=HANDED + "; O lost regression 2; O regression regression 2; O fenced "
                                        "regression *; O stopped regression *; "
             "* acquired expired 3; * promoting expired 3"),
    "test_controller_stops_when_row_is_deleted":
        LED + "; L no-row row-missing 1; L lost row-missing 1; L fenced row-missing *; L fence ordered 1; L "
              "stopped row-missing *; * acquired free 2; * promoting free 2",
    "test_edited_ttl_is_overwritten": NOTHING,
    "test_edited_counter_counts_as_twin": TWIN + "; * acquired expired 2; * promoting expired 2",
    "test_release_frees_lease_of_dead_host": LED + "; L hold hold 1" + HANDED,
    "test_release_refuses_leader_without_heartbeat": NOTHING,
    # test_hold
    "test_hold_survives_cluster_outage": LED + "; L hold hold 1; L unhold hold 1",
    "test_hold_survives_sidecar_restart": LED + "; L hold hold 1; L fence sidecar-died 1; L hold "
                                                         "hold 1" + RESUMED,
    "test_newcomer_with_duplicate_name_exits": LED + "; * double double *; L released shutdown 1",
    "test_hold_resumes_after_shutdown_without_database": LED + "; L hold hold 1; L demoting shutdown 1; "
                                                                   "L stopped shutdown 1" + RESUMED,
    "test_request_gets_outcome_after_claim_timeout": LED,
    "test_lease_is_released_after_host_reset_in_hold": LED + "; L hold hold 1; * released start *; * acquired free 2; * "
                                           "promoting free 2",
    "test_cloned_disk_does_not_release_held_lease": LED + "; L hold hold 1",
    "test_unconfirmed_hold_is_refused": LED,
    # test_eligibility
    "test_own_old_heartbeats_are_not_a_duplicate": NOTHING,
    "test_member_is_not_elected_without_controller_endpoint": left("step-down"),
    "test_election_waits_for_controller_endpoint": NOTHING,
    "test_switchover_to_dead_member_is_refused": NOTHING,
    "test_two_members_hand_over_without_delay": LED + "; L demoting step-down 1; O acquired free 2; L acquired "
                                                 "free 3; O acquired free 4; L acquired free 5",
    "test_old_leader_returns_when_successor_fails": LED + "; L demoting step-down 1; O acquired free 2; O "
                                                            "demoting promote-failed 2; L acquired free 3",
}
