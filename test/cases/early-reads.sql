-- case: cursor-finished-as-function-owner
create role visitor; grant visitor to current_user
create table visit(n int); create function note_visit() returns text language plpgsql security definer as $$ begin insert into visit values (1); return 'noted'; end $$
create table pay(id int primary key, cents int); insert into pay values (1, 4711); create function pay_of(i int) returns text language plpgsql stable as $$ begin return (select cents from pay where id = i); exception when insufficient_privilege then return 'denied'; end $$
set role visitor
begin; declare c no scroll cursor for select pay_of(g), current_user = 'visitor' from generate_series(1, 1) g
select note_visit()
fetch all from c
commit

-- case: scroll-cursor-persisted-as-trigger-owner
create role visitor; grant visitor to current_user
create table pay(id int primary key, cents int); insert into pay values (1, 4711); create function pay_of(i int) returns text language plpgsql stable as $$ begin return (select cents from pay where id = i); exception when insufficient_privilege then return 'denied'; end $$
create table audit(n int); create table inbox(n int); grant insert on inbox to visitor; create function audit_it() returns trigger language plpgsql security definer as $$ begin insert into audit values (1); return null; end $$; create trigger a before insert on inbox execute function audit_it()
set role visitor
begin; declare c scroll cursor for select pay_of(g) from generate_series(1, 1) g
insert into inbox values (1)
fetch all from c
commit

-- case: policy-filled-inside-definer-function
create role visitor; grant visitor to current_user
create table visit(n int); create function note_visit() returns text language plpgsql security definer as $$ begin insert into visit values (1); return 'noted'; end $$
create table doc(id int primary key, who text, body text); insert into doc values (1, current_user, 'of the owner'), (2, 'visitor', 'of the reader'); alter table doc enable row level security; create policy own on doc using (who = current_user); grant select on doc to visitor
set role visitor
select body from doc
select note_visit(), (select string_agg(body, ',') from doc)
select body from doc where (select note_visit()) = 'noted'

-- case: condition-called-inside-definer-function
create role visitor; grant visitor to current_user
create table visit(n int); create function note_visit() returns text language plpgsql security definer as $$ begin insert into visit values (1); return 'noted'; end $$
create table pay(id int primary key, cents int); insert into pay values (1, 4711); create function pay_of(i int) returns text language plpgsql stable as $$ begin return (select cents from pay where id = i); exception when insufficient_privilege then return 'denied'; end $$
create table word(w text); insert into word values ('denied'), ('4711'); grant select on word to visitor
set role visitor
select note_visit(), (select min(w) from word where w = pay_of(1))

-- case: policy-filled-when-snapshots-end
create role visitor; grant visitor to current_user
K: set kluster.default_shard = 1
create table doc(id int primary key, who text, body text); insert into doc values (1, current_user, 'of the owner'), (2, 'visitor', 'of the reader'); alter table doc enable row level security; create policy own on doc using (who = current_user); grant select on doc to visitor
K: set kluster.default_shard = 2
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
grant select on s to visitor; create function total() returns bigint language plpgsql security definer as $$ begin return (select sum(n) from s); end $$
set role visitor
select (select count(*) from s), total(), (select string_agg(body, ',') from doc)

-- case: unfetched-cursor-rows-have-effects
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
create table sent(id int); create function send(i int) returns int language sql as 'insert into sent values (i) returning id'
begin; declare c no scroll cursor for select send(g), (select n from s where id = g) from generate_series(1, 4) g
fetch 1 from c
update s set n = 9 where id = 1
commit
select * from sent order by 1

-- case: cursor-effects-lost-with-savepoint
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
create table sent(id int); create function send(i int) returns int language sql as 'insert into sent values (i) returning id'
begin; declare c no scroll cursor for select send(g), (select n from s where id = g) from generate_series(1, 4) g
savepoint p; update s set n = 9 where id = 1; rollback to p
fetch all from c
commit
select * from sent order by 1

-- case: cursor-volatile-function-misses-changes
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
create function total() returns bigint language plpgsql as $$ begin return (select sum(n) from s); end $$
begin; declare c no scroll cursor for select g, total(), (select n from s where id = g) from generate_series(1, 3) g
fetch 1 from c
update s set n = n + 100
fetch all from c
commit

-- case: declare-runs-the-query
create table s(id int primary key, n int); insert into s values (1, 5), (2, 2), (3, 0), (4, 1)
create sequence q
begin; declare c cursor for select id from s where id = (select nextval('q')); close c; commit
select nextval('q')
begin; declare e cursor for select id from s where 10 / n > 0
rollback

-- case: refcursor-of-definer-function
create role visitor; grant visitor to current_user
create table doc(id int primary key, who text); insert into doc values (1, current_user), (2, 'visitor')
create function mine() returns refcursor language plpgsql security definer as $$ declare c refcursor := 'c'; begin open c for select id from doc where who = current_user; return c; end $$
set role visitor
begin; select mine()
fetch all from c
commit

-- case: refcursor-and-writer-have-one-owner
create role clerk; grant clerk to current_user
create table t(id int primary key); insert into t values (1), (2), (3); create table log(n int); create table pay(id int primary key, n int); insert into pay values (1, 10), (2, 20), (3, 30); alter table pay enable row level security; create policy p on pay using (id = 1); grant select on pay to clerk
create function pay_of(i int) returns int stable language plpgsql as $$ begin return (select n from pay where id = i); end $$
create function list() returns refcursor security definer language plpgsql as $$ declare c refcursor := 'c'; begin open c no scroll for select id, pay_of(id) from t order by id; return c; end $$
create function audit() returns int security definer language sql as $$ insert into log values (1) returning n $$
set role clerk
begin
select list()
select audit()
fetch all c
commit
reset role
