/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate_ident.h"

#include <stdlib.h>

static struct bytes gate_ident_mount_attrs(const struct gate_ident *i)
{
    if (!i->has_mount_attrs)
        return bytes_of(NULL, 0);
    const size_t names_n = (size_t)i->cert_name_n + i->listener_n + 1 + i->login_name_n;
    return bytes_str((const char *)i->text + names_n + (i->attrs_digest ? gate_ident_attrs(i).n + 1 : 0));
}

struct record_identity gate_ident_record(const struct gate_ident *i)
{
    if (!i || i->is_partial)
        return (struct record_identity){0};
    return (struct record_identity){
        .is_known = true,
        .is_superuser = i->is_superuser,
        .has_acl = i->own != NULL,
        .is_acl_whole = i->own && acl_decides(i->own, acl_rules(i->own)),
        .address = bytes_of(i->address, i->has_address ? ACL_ADDRESS_N : 0),
        .cert_name = bytes_of(i->text, i->cert_name_n),
        .listener = bytes_of(i->text + i->cert_name_n, i->listener_n),
        .acl = acl_text(i->own),
        .edge = i->edge,
        .credential = credential_pack(i->credential),
        .login_name = bytes_of(i->text + i->cert_name_n + i->listener_n + 1, i->login_name_n),
        .attrs = gate_ident_attrs(i),
        .mount_attrs = gate_ident_mount_attrs(i),
        .attrs_digest = i->attrs_digest,
        .is_user_deleted = i->is_user_deleted};
}

void gate_ident_free(struct gate_ident *i)
{
    if (!i)
        return;
    if (i->reviewed)
        *i->reviewed = NULL;
    acl_unref(i->own);
    free(i);
}
