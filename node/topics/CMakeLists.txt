covey_module(NAME node_topics SOURCES
  api_topic_messages.c
  api_topic_tree.c
  module.c
  topic_tree.c
  topic_view.c
  DEPS node_admin_api)
