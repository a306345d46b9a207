covey_module(NAME node_backup SOURCES
  api_backups.c
  archive.c
  backup.c
  backup_blobs.c
  backup_dir.c
  backup_writer.c
  check.c
  command_backups.c
  command_transfer.c
  expiry.c
  import_changes.c
  import_cost.c
  job.c
  left_out.c
  missing_access.c
  module.c
  origin.c
  other_files.c
  piece_serve.c
  piece_wire.c
  plan.c
  restore.c
  scan.c
  schedule.c
  shared.c
  transfer_apply.c
  DEPS node_damage)
