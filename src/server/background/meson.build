background_lib = static_library('background',
  'body_cache.c', 'catalog_work.c', 'document.c', 'maintenance.c', 'publish_traces.c',
  'publisher.c', 'scheduler.c', 'scheduler_metrics.c', 'scheduler_objects.c', 'scheduler_streams.c',
  'scheduler_work.c', 'stores.c', 'webhook_message.c', 'webhook_sender.c', 'writers.c', 'zones.c',
  'removal/delayed_delete.c', 'removal/delete_batch.c', 'removal/drop_queue.c',
  'removal/foreign_table.c', 'removal/handover.c', 'removal/handover_plan.c',
  'removal/inboxes.c', 'removal/purgers.c', 'removal/unused_specs.c',
  'removal/orphan_files.c', 'removal/purge_files.c', 'removal/referenced_tables.c',
  include_directories: src_inc,
  dependencies: [access_dep, jobs_dep, proposal_dep, removal_dep, object_store_dep, iceberg_dep,
                 net_dep, threads_dep])
background_dep = declare_dependency(link_with: background_lib, include_directories: src_inc,
  dependencies: [access_dep, jobs_dep, proposal_dep, removal_dep, object_store_dep, iceberg_dep])
