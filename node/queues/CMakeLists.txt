covey_module(NAME node_queues SOURCES module.c)
