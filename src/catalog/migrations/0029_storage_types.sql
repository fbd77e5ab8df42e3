-- Any name, so that a new kind of backup storage needs no migration. Only the manager writes this column, and it knows the
-- types (src/vault/registry.ts).
ALTER TABLE backup_storage MODIFY stype varchar(32) NOT NULL
