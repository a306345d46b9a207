/* SPDX-License-Identifier: Apache-2.0 */
#include "node/retry/mqtt_failure.h"

enum failure_kind mqtt_failure_of_ack(enum reason code)
{
    if (code == RC_QUOTA_EXCEEDED || code == RC_MESSAGE_RATE_TOO_HIGH)
        return FAILURE_QUOTA;
    if (code == RC_UNSPECIFIED_ERROR || code == RC_IMPLEMENTATION_SPECIFIC || code == RC_PACKET_ID_IN_USE)
        return FAILURE_SERVER_ERROR;
    return FAILURE_REFUSAL;
}

bool mqtt_failure_of_disconnect(enum reason code, enum failure_kind *kind)
{
    const bool blames_packet = mqtt_failure_is_denial(code) || code == RC_MALFORMED_PACKET ||
                               code == RC_PROTOCOL_ERROR || code == RC_PACKET_TOO_LARGE ||
                               code == RC_PAYLOAD_FORMAT_INVALID || code == RC_RETAIN_NOT_SUPPORTED ||
                               code == RC_QOS_NOT_SUPPORTED;
    *kind = code == RC_SUCCESS ? FAILURE_SERVER_ERROR : mqtt_failure_of_ack(code);
    return blames_packet || *kind != FAILURE_REFUSAL;
}

bool mqtt_failure_is_denial(enum reason code)
{
    return code == RC_NOT_AUTHORIZED || code == RC_TOPIC_NAME_INVALID;
}
