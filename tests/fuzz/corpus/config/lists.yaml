dashboard.sso.administrators: ["cn=ops,ou=groups,dc=x", "it's [a]", '"b"']
rewrite.rules: ["all a ^a{1,2}[bc]$ b"]
====
COVEY_DASHBOARD__SSO__VIEWERS=['O''Neil\, "Pat"', staff]
