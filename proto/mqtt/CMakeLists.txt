covey_library(NAME proto_mqtt
  SOURCES reason.c props.c props_write.c decode.c decode_connect.c decode_subscribe.c encode.c msg.c
  DEPS proto_topic proto_base)
