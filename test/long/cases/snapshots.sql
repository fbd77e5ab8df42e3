-- States whose dump alone would fail, or give other definitions. A node from a snapshot is compared after each case.

-- case: extension-of-role-that-does-not-own-database
create role a_migrator; grant a_migrator to current_user; grant create on schema public to a_migrator
do $$ begin execute format('grant create on database %I to a_migrator', current_database()); end $$
set role a_migrator; create extension pgcrypto; reset role

-- case: loan-ends-within-item
create role a_app; grant a_app to current_user; create schema shop; grant all on schema shop to a_app
create function shop.vat() returns int immutable language sql as 'select 19'
set role a_app; create table shop.t (gone int, net int, tax int generated always as (net * shop.vat()) stored); reset role
alter table shop.t drop gone

-- case: distinct-from-with-type-of-extension
create extension hstore; create table t (id int primary key, attributes hstore); create function audit() returns trigger language plpgsql as $$ begin return new; end $$
create trigger audit before update on t for each row when (old.attributes is distinct from new.attributes) execute function audit()

-- case: citext-becomes-text
create extension citext; create table a (mail citext); create table b (mail citext); insert into a values ('Ann'); insert into b values ('ann')
create view joined as select count(*) from a join b using (mail); create view changed as select a.mail is distinct from b.mail as differs from a, b
B: select * from joined, changed

-- case: view-index-needs-search-path
create extension unaccent; create function bare(text) returns text immutable language sql as 'select unaccent($1)'
create materialized view m as select 'a'::text as name; create index on m (bare(name))
B: select * from m

-- case: function-is-no-longer-immutable
create function norm(text) returns text immutable language plpgsql as $$ begin return lower($1); end $$; create table t (id int primary key, mail text); create index on t (norm(mail))
create or replace function norm(text) returns text language plpgsql as $$ begin return lower($1); end $$

-- case: key-refers-to-younger-primary-key
create table account (id int not null); create unique index early on account (id)
alter table account add primary key (id)
create table entry (account int references account)

-- case: child-without-not-null
create table document (id int, title text not null); create table draft () inherits (document)
alter table draft alter title drop not null

-- case: base-domain-gets-default-later
create domain amount as int; create domain price as amount
alter domain amount set default 0

-- case: renamed-range-type
create type span as range (subtype = float8); create view v as select span(1, 2) as s
alter type span rename to extent

-- case: array-cast-to-type-of-several-words
create function earliest(timestamptz[]) returns timestamptz immutable language sql as 'select $1[1]'; create table t (a date, b date)
create view v as select earliest(array[a, b]) from t

-- case: invalid-index-becomes-valid
create table p (id int) partition by list (id); create table p1 partition of p for values in (1); create table p2 partition of p for values in (2)
create index whole on only p (id); create index part on p2 (id); alter index whole attach partition part
drop table p1

-- case: comments-on-inherited-constraints
create table account (id int primary key); create table p (id int constraint positive check (id > 0), account int constraint owner references account) partition by list (id); create table p1 partition of p default
comment on constraint positive on p1 is 'check'; comment on constraint owner on p1 is 'key'
