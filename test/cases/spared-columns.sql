-- Scans that leave out columns: of aggregates whose conditions an index decides, and of tables that a change only joins.

-- case: aggregates-through-sort-keys
create table doc (id int primary key, grp int, body text, price numeric, weight real, attrs jsonb); create index on doc (lower(body)); create index on doc (grp, price desc); create index on doc (abs(weight::numeric)); create index on doc ((attrs->>'k')) where attrs ? 'on'; create index on doc (coalesce(upper(body), 'none'))
insert into doc select g, g % 2, case g % 4 when 0 then 'Short' when 1 then repeat('x', 248 + g % 11) || g % 3 when 2 then 'short' || g end, nullif(g % 7, 0) / 2.0, g % 3 / 10.0, jsonb_build_object('k', g % 2, case when g % 5 > 0 then 'on' else 'off' end, 1) from generate_series(1, 1600) g
analyze doc
select count(*) from doc where lower(body) = 'short'
select count(*), sum(id), min(body) from doc where 'short' < lower(body)
select count(*) from doc where lower(body) <= repeat('x', 257) || '1'
select count(*) from doc where lower(body) > repeat('x', 252) || '1'
select count(*) from doc where lower(body) like 'short%0'
select count(*) from doc where lower(body) in ('short', null, repeat('x', 258) || '1')
select count(*) from doc where coalesce(upper(body), 'none') = 'none'
select grp, count(*) from doc where grp in (0, 1) and price > 1.50 group by grp
select count(*) from doc where grp = 1 and price >= 1 and price <> 2
select count(*) from doc where abs(weight::numeric) = 0.1
select count(*), max(id) from doc where attrs->>'k' = '1' and attrs ? 'on'
select count(doc.*), max(md5(doc::text)) from doc where lower(body) = 'short'
K: alter table doc set (distribute_by = id, partitions = 2)
analyze doc
select count(*) from doc where lower(body) <= repeat('x', 257) || '1'
begin isolation level repeatable read; select count(*) from doc where lower(body) >= 'short'
B: delete from doc where id < 100
select grp, count(*) from doc where lower(body) >= 'short' group by grp
commit

-- case: joined-row-is-checked-again
create table owner (id int primary key, state text not null, bonus int not null, name text not null, note text not null); create table pet (id int primary key, owner int, n int)
insert into owner values (1, 'gone', 5, 'a', 'x'), (2, 'gone', 7, 'b', 'y'), (3, 'here', 9, 'c', 'z'); insert into pet values (1, 1, 0), (2, 2, 0), (3, 3, 0)
begin; update pet set n = 1, owner = case id when 2 then 3 else owner end
B: update pet p set n = n + bonus from owner o where o.id = p.owner and state = 'gone' and md5(name) <> '' returning p.*, note
commit
begin; update pet set n = n + 1
B: select p.*, name from pet p join owner o on o.id = p.owner where state = 'here' for update of p
commit
update pet p set n = length(o::text) from owner o where o.id = p.owner returning p.*
update pet p set n = 0 from owner o where o.id = p.owner and length(o::text) = p.n returning p.*
update pet p set n = 1 from owner o where o.id = p.owner returning (select to_json(o)::text)
select o from pet p join owner o on o.id = p.owner for update of p
select j from pet p join owner o on o.id = p.owner, lateral to_jsonb(o) j for update of p
delete from pet p using owner o where o.id = p.owner and o is not null returning p.id
