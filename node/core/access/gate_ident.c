/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate_ident.h"

#include "proto/base/mem.h"

#include <stdlib.h>

static size_t mount_attrs_offset(const struct gate_ident *i)
{
    const size_t names_n = (size_t)i->cert_name_n + i->listener_n + 1 + i->login_name_n;
    return names_n + (i->attrs_digest ? gate_ident_attrs(i).n + 1 : 0);
}

static struct bytes gate_ident_mount_attrs(const struct gate_ident *i)
{
    return i->has_mount_attrs ? bytes_str((const char *)i->text + mount_attrs_offset(i)) : bytes_of(NULL, 0);
}

static size_t verifier_offset(const struct gate_ident *i)
{
    return mount_attrs_offset(i) + (i->has_mount_attrs ? gate_ident_mount_attrs(i).n + 1 : 0);
}

struct bytes gate_ident_verifier(const struct gate_ident *i)
{
    return i && i->has_verifier ? bytes_str((const char *)i->text + verifier_offset(i)) : bytes_of(NULL, 0);
}

struct gate_ident *gate_ident_with_verifier(struct gate_ident *i, struct bytes verifier)
{
    const size_t at = verifier_offset(i);
    i = mem_realloc(i, sizeof *i + at + verifier.n + 1);
    *bytes_put(i->text + at, verifier) = 0;
    i->has_verifier = true;
    return i;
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
        .tenant_access = i->tenant_access,
        .verifier = gate_ident_verifier(i),
        .is_user_recreated = i->is_user_recreated,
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
