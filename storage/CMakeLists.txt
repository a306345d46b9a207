covey_library(NAME storage
  SOURCES aside.c batch.c commit_pace.c damage.c disk_read.c memtable.c overlay.c pieces.c scrub.c stage.c store.c walk.c writer.c
    journal.c journal_block.c journal_ecc.c journal_file.c journal_log.c journal_ring.c
    lmdb.c lmdb_compact.c lmdb_damage.c lmdb_env.c lmdb_error.c lmdb_file.c lmdb_folder.c lmdb_guard.c lmdb_path.c lmdb_read.c lmdb_recover.c lmdb_room.c
    lmdb_sums.c lmdb_sync.c lmdb_verify.c lmdb_write.c
    lmdb_lock_table.c lmdb_nocow.c lmdb_pages.c
    salvage/salvage.c salvage/salvage_heads.c salvage/salvage_index.c salvage/salvage_journal.c salvage/salvage_leaf.c salvage/salvage_pages.c
  DEPS proto_base LIBS PkgConfig::LMDB Threads::Threads)
