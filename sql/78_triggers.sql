-- galera-lease, schema version 1: the triggers of a lease table from before 0.5.0 (R31). There a claim is one
-- UPDATE, and they do the work of 32_claim.sql. A plain lease table gets none of them.
-- They can write epoch, writer and request, so each renewal locks those tables. A foreign key to lease, from
-- the column lease_link, makes Galera order DDL on them and the renewals.
-- Keep these texts: replacing a trigger beside renewals can hang the cluster (R30).
-- On MySQL each trigger runs twice while init replaces it, so the second run must change nothing.
DELIMITER $$

-- As move_epoch.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
TRIGGER galera_lease.lease_moves_epoch AFTER UPDATE ON galera_lease.lease FOR EACH ROW
BEGIN
    IF NEW.epoch > OLD.epoch THEN
        IF EXISTS (SELECT 1 FROM galera_lease.epoch WHERE name = NEW.name) THEN
            UPDATE galera_lease.epoch SET epoch = NEW.epoch WHERE name = NEW.name AND epoch < NEW.epoch;
        ELSE
            INSERT INTO galera_lease.epoch (name, epoch) VALUES (NEW.name, NEW.epoch);
        END IF;
        UPDATE galera_lease.writer SET epoch = NEW.epoch
            WHERE lease = NEW.name AND member = NEW.holder AND epoch < NEW.epoch;
    END IF;
END$$

-- A lease row that is created again gets its epoch from the epoch table.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
TRIGGER galera_lease.lease_keeps_epoch BEFORE INSERT ON galera_lease.lease FOR EACH ROW
BEGIN
    SET NEW.epoch = GREATEST(NEW.epoch,
        (SELECT COALESCE(MAX(epoch), 0) FROM galera_lease.epoch WHERE name = NEW.name));
END$$

CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
TRIGGER galera_lease.lease_makes_epoch AFTER INSERT ON galera_lease.lease FOR EACH ROW
BEGIN
    IF EXISTS (SELECT 1 FROM galera_lease.epoch WHERE name = NEW.name) THEN
        UPDATE galera_lease.epoch SET epoch = NEW.epoch WHERE name = NEW.name;
    ELSE
        INSERT INTO galera_lease.epoch (name, epoch) VALUES (NEW.name, NEW.epoch);
    END IF;
END$$

-- Refuses what no repair could undo. An epoch that a controller has used must never go back (R8), and a
-- renamed row leaves its epoch, its writers and a stop behind. After lost commits a sidecar's write may jump
-- to a very high epoch that it remembers. Every renewal opens the tables that this trigger names.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
TRIGGER galera_lease.lease_refuses_damage BEFORE UPDATE ON galera_lease.lease FOR EACH ROW
IF NEW.name <> OLD.name THEN
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
        'galera_lease: a lease cannot be renamed. For a new name, change the configuration and run init';
ELSEIF NEW.epoch > OLD.epoch AND NEW.epoch > 1 << 61 THEN
    BEGIN
        DECLARE by_sidecar BOOLEAN DEFAULT NEW.counter > OLD.counter
            AND NOT (NEW.renewed_at <=> OLD.renewed_at) AND NEW.epoch < (1 << 62) + (1 << 47);
        DECLARE highest_epoch BIGINT UNSIGNED;

        SELECT GREATEST(OLD.epoch, COALESCE(MAX(epoch), 0)) INTO highest_epoch
            FROM galera_lease.epoch WHERE name = OLD.name;
        IF NEW.epoch - 1000 > highest_epoch AND NOT by_sidecar THEN
            SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
                'galera_lease: this epoch is too high. Epochs never go back, so the lease would run out';
        END IF;
    END;
END IF$$

-- As obey_bars. While files are synced, a claim must name its epoch in @galera_lease_syncs.
CREATE OR REPLACE DEFINER = galera_lease_owner@localhost
TRIGGER galera_lease.lease_bars_claims BEFORE UPDATE ON galera_lease.lease FOR EACH ROW
IF (OLD.stopped_at IS NOT NULL OR OLD.retired_at IS NOT NULL) AND NEW.nonce <> UNHEX(REPEAT('0', 32)) THEN
    BEGIN
        DECLARE claims BOOLEAN DEFAULT NEW.epoch > OLD.epoch OR NEW.holder <> OLD.holder
            OR OLD.nonce = UNHEX(REPEAT('0', 32));
        DECLARE writes BOOLEAN DEFAULT claims OR NEW.counter <> OLD.counter;
        DECLARE open_requests INT UNSIGNED;
        DECLARE error_text TEXT DEFAULT NULL;

        IF OLD.stopped_at IS NOT NULL THEN
            IF claims THEN
                SET error_text =
                    'the lease is stopped, so no member may lead. To end that: galera-lease start';
            ELSEIF writes AND NEW.state = 'held' THEN
                SELECT COUNT(*) INTO open_requests FROM galera_lease.request
                    WHERE lease = NEW.name AND outcome = '' AND action = 'step_down' AND epoch = NEW.epoch
                    AND claimed_by IN ('', NEW.holder);
                IF open_requests = 0 THEN
                    INSERT INTO galera_lease.request (lease, action, epoch, who, origin, why, asked_at)
                        VALUES (NEW.name, 'step_down', NEW.epoch, OLD.stopped_by, 'stop',
                                LEFT(CONCAT('stop: ', OLD.stop_reason), 255), UTC_TIMESTAMP(3));
                END IF;
            END IF;
        ELSEIF writes AND OLD.reviving AND NEW.holder = OLD.retired_by THEN
            SET NEW.retired_at = NULL, NEW.retired_by = '', NEW.reviving = FALSE;
        ELSEIF claims THEN
            SET error_text = CONCAT('the lease is retired, so no member may lead: the controller may run on ',
                OLD.retired_by, ' without it. To end that: galera-lease enable on ', OLD.retired_by);
        END IF;
        IF error_text IS NOT NULL THEN
            SET error_text = CONCAT('galera_lease: ', error_text);
-- only: mysql pxc
            SET error_text = LEFT(error_text, 128);
-- end only
            SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = error_text;
        END IF;
    END;
ELSEIF OLD.sync = 1 AND NEW.nonce <> UNHEX(REPEAT('0', 32)) AND NOT @galera_lease_syncs <=> NEW.epoch
        AND (NEW.epoch > OLD.epoch OR NEW.holder <> OLD.holder OR OLD.nonce = UNHEX(REPEAT('0', 32))) THEN
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
        'galera_lease: the lease is syncing files, so a member without the option sync may not lead';
END IF$$

DELIMITER ;
