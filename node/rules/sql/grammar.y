/* SPDX-License-Identifier: Apache-2.0 */
/* The grammar of a rule's SQL. Token names appear in error messages, as in "expected FROM". */
%code requires {
#include "node/rules/sql/parse.h"
}
%code {
#include "node/rules/sql/expected.h"
int sql_lex(union SQL_STYPE *v, struct span *span, struct parse *p);
static void yyerror(const struct span *span, struct parse *p, const char *text);
/* A span runs from the first symbol to the last. An empty production gets an empty span at the end of the
 * previous token. */
#define YYLLOC_DEFAULT(now, all, n) ((now) = YYRHSLOC(all, (n) > 0), (now).to = YYRHSLOC(all, n).to, (now).from = (n) ? (now).from : (now).to)
#define NEW(kind, span, args) expr_new(p, EXPR_##kind, span, args)
#define OR_STOP(x) do { if (!(x)) YYABORT; } while (0)
}
%define api.pure full
%define api.prefix {sql_}
%define api.token.prefix {T_}
%define api.location.type {struct span}
%define parse.error custom
%define parse.lac full
%locations
%parse-param {struct parse *p}
%lex-param {struct parse *p}
%initial-action { @$ = (struct span){.line = 1, .column = 1}; }

%union {
    struct bytes text;
    struct value value;
    struct expr *expr;
    struct step *step;
    struct item *item;
    struct sql_source *source;
    int64_t number;
    enum value_op op;
}

%token SELECT FOREACH DO INCASE FROM WHERE AS CASE WHEN THEN ELSE END AND OR NOT IN
%token DIV "div" MOD "mod" NE "<>" LE "<=" GE ">=" MATCH "=~" TO ".."
%token RESERVED "a reserved word" WRONG "a character that has no meaning here"
%token <text> NAME "a name" QUOTED "a name in double quotes" TEXT "a text"
%token <value> INTEGER "an integer" VALUE "a value"

%left OR
%left AND
%right NOT
%nonassoc '=' NE '<' LE '>' GE MATCH IN
%left '+' '-'
%left '*' '/' DIV MOD
%precedence SIGN

%type <expr> expr primary args args_some cases else incase where
%type <step> index_path path steps step as as_steps as_step
%type <item> items item results
%type <source> sources source
%type <text> name function
%type <number> index
%type <op> compare

%%
all: statement semicolon { OR_STOP(sql_finish(p)); };
semicolon: %empty | ';';

statement:
    SELECT items FROM sources where {
        p->sql->items = $2;
        p->sql->sources = $4;
        p->sql->where = $5;
    }
  | FOREACH items results incase FROM sources where {
        p->sql->is_foreach = true;
        p->sql->items = $2;
        p->sql->results = $3;
        p->sql->incase = $4;
        p->sql->sources = $6;
        p->sql->where = $7;
    };
results: %empty { $$ = NULL; } | DO items { $$ = $2; };
incase: %empty { $$ = NULL; } | INCASE expr { $$ = $2; };
where: %empty { $$ = NULL; } | WHERE expr { $$ = $2; };

items: item | items ',' item { $$ = items_join($1, $3); };
item:
    '*' { $$ = item_new(p, @$, NULL, NULL); }
  | expr { $$ = item_new(p, @$, $1, NULL); }
  | expr as { $$ = item_new(p, @$, $1, $2); $$->as_span = @2; }
  | expr AS as { $$ = item_new(p, @$, $1, $3); $$->as_span = @3; };
as: name as_steps { $$ = steps_prepend(step_new(p, STEP_KEY, $1, 0, 0), steps_reverse($2)); };
as_steps: %empty { $$ = NULL; } | as_steps as_step { $$ = steps_prepend($2, $1); };
as_step:
    '.' name { $$ = step_new(p, STEP_KEY, $2, 0, 0); }
  | '.' TEXT { $$ = step_new(p, STEP_KEY, $2, 0, 0); }
  | '[' INTEGER ']' { $$ = step_new(p, STEP_INDEX, (struct bytes){0}, $2.i, 0); }
  | '[' '-' INTEGER ']' { $$ = step_new(p, $3.i ? STEP_INDEX : STEP_APPEND, (struct bytes){0}, -$3.i, 0); };

sources: source | sources ',' source { $$ = sql_sources_join($1, $3); };
source:
    name { OR_STOP($$ = sql_source_new(p, @1, $1)); }
  | TEXT { OR_STOP($$ = sql_source_new(p, @1, $1)); };

expr:
    primary
  | expr OR expr { $$ = NEW(OR, @$, args_join($1, $3)); }
  | expr AND expr { $$ = NEW(AND, @$, args_join($1, $3)); }
  | NOT expr { $$ = NEW(NOT, @$, $2); }
  | expr compare expr %prec '=' { $$ = expr_compare(p, @$, $2, $1, $3); }
  | expr MATCH expr { $$ = NEW(MATCH, @$, args_join($1, $3)); }
  | expr IN '(' args_some ')' { $$ = NEW(IN, @$, args_join($1, $4)); }
  | expr NOT IN '(' args_some ')' %prec IN { $$ = NEW(NOT, @$, NEW(IN, @$, args_join($1, $5))); }
  | expr '+' expr { $$ = NEW(ADD, @$, args_join($1, $3)); }
  | expr '-' expr { $$ = NEW(SUBTRACT, @$, args_join($1, $3)); }
  | expr '*' expr { $$ = NEW(MULTIPLY, @$, args_join($1, $3)); }
  | expr '/' expr { $$ = NEW(DIVIDE, @$, args_join($1, $3)); }
  | expr DIV expr { $$ = NEW(DIV, @$, args_join($1, $3)); }
  | expr MOD expr { $$ = NEW(MOD, @$, args_join($1, $3)); }
  | '-' expr %prec SIGN { $$ = NEW(NEGATE, @$, $2); }
  | '+' expr %prec SIGN { $$ = $2; $$->span = @$; };
compare: '=' { $$ = OP_EQ; } | NE { $$ = OP_NE; } | '<' { $$ = OP_LT; } | LE { $$ = OP_LE; } | '>' { $$ = OP_GT; } | GE { $$ = OP_GE; };

primary:
    INTEGER { $$ = expr_value(p, @$, $1); }
  | VALUE { $$ = expr_value(p, @$, $1); }
  | TEXT { $$ = expr_value(p, @$, value_text($1)); }
  | path { $$ = NEW(PATH, @$, NULL); $$->steps = $1; }
  | function '(' args ')' { OR_STOP($$ = expr_call(p, @$, $1, $3)); }
  | '(' expr ')' { $$ = $2; $$->span = @$; }
  | '[' args ']' { $$ = NEW(LIST, @$, $2); }
  | '[' index TO index ']' { OR_STOP($$ = expr_range(p, @$, $2, $4)); }
  | CASE cases else END { $$ = NEW(CASE, @$, args_join($2, $3)); }
  | CASE expr cases else END { $$ = NEW(CASE_OF, @$, args_join($2, args_join($3, $4))); };
cases:
    WHEN expr THEN expr { $$ = args_join($2, $4); }
  | cases WHEN expr THEN expr { $$ = args_join($1, args_join($3, $5)); };
else: %empty { $$ = NULL; } | ELSE expr { $$ = $2; };
args: %empty { $$ = NULL; } | args_some;
args_some: expr | args_some ',' expr { $$ = args_join($1, $3); };
function: NAME | DIV { $$ = bytes_str("div"); } | MOD { $$ = bytes_str("mod"); };

path: name steps { $$ = steps_prepend(step_new(p, STEP_KEY, $1, 0, 0), steps_reverse($2)); };
steps: %empty { $$ = NULL; } | steps step { $$ = steps_prepend($2, $1); };
step:
    '.' name { $$ = step_new(p, STEP_KEY, $2, 0, 0); }
  | '.' TEXT { $$ = step_new(p, STEP_KEY, $2, 0, 0); }
  | '[' index ']' { $$ = step_new(p, STEP_INDEX, (struct bytes){0}, $2, 0); }
  | '[' index_path ']' { $$ = step_named(p, steps_reverse($2)); }
  | '[' index TO index ']' { $$ = step_new(p, STEP_RANGE, (struct bytes){0}, $2, $4); };
index_path:
    NAME { $$ = step_new(p, STEP_KEY, $1, 0, 0); }
  | index_path '.' NAME { $$ = steps_prepend(step_new(p, STEP_KEY, $3, 0, 0), $1); };
index: INTEGER { $$ = $1.i; } | '-' INTEGER { $$ = -$2.i; };
name: NAME | QUOTED;
%%

/* Called by Bison on a syntax error. */
static int yyreport_syntax_error(const yypcontext_t *at, struct parse *p)
{
    yysymbol_kind_t kinds[YYNTOKENS];
    struct expected e = {0};
    int n = yypcontext_expected_tokens(at, kinds, YYNTOKENS);
    for (int i = 0; i < n; i++)
        expected_add(&e, yysymbol_name(kinds[i]));
    expected_fail(p, *yypcontext_location(at), &e, yysymbol_name(yypcontext_token(at)));
    return 0;
}

/* Syntax errors are reported above, so Bison calls this only when its stack is full. */
static void yyerror(const struct span *span, struct parse *p, const char *text)
{
    (void)text;
    parse_fail(p, *span, "nested too deeply");
}
