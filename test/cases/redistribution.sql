-- case: other-key-other-count-and-back
create table team(id int primary key); insert into team values (1), (2), (3)
create table member(gone int, id serial primary key, team int not null references team on delete cascade, email text unique, boss int references member, tags jsonb); alter table member drop gone; create index on member (lower(email))
create table visit(member int references member on delete cascade, n int); create view bosses as select id, email from member where boss is null
insert into member (team, email, boss) select g % 3 + 1, 'M' || g, nullif(g / 10 * 10, 0) from generate_series(1, 40) g; insert into visit select g % 5 + 1, 1 from generate_series(1, 30) g
K: alter table member set (distribute_by = id, partitions = 2); alter table visit set (distribute_by = member, partitions = 2)
B: prepare one as select email from member where team = $1 and id = $2; set plan_cache_mode = force_generic_plan; execute one (2, 7)
K: alter table member set (distribute_by = team, partitions = 3)
B: execute one (2, 7)
B: insert into member (id, team, email) values (7, 1, 'new')
B: insert into visit values (99, 1)
K: alter table visit set (partitions = 1)
B: delete from member where id = 2; select member, count(*) from visit group by 1
K: alter table member reset (distribute_by)
B: execute one (2, 7)
B: insert into member (id, team, email) values (50, 1, 'M8')
B: insert into member (id, team) values (50, 4)
B: delete from member where id = 10
B: delete from member where id = 3; select count(*) from visit
B: select id from member where lower(email) = 'm9'
table bosses
select relname, relkind from pg_class where relname like 'member%' and relkind <> 'i' order by 1

-- case: type-of-distribution-column
create table shop(id int primary key, code text unique); create table sale(shop int references shop on delete cascade, n int, price text check (price <> ''), primary key (shop, n))
insert into shop select g, 's' || g from generate_series(1, 20) g; insert into sale select g % 20 + 1, g, g from generate_series(1, 60) g
K: alter table shop set (distribute_by = id, partitions = 2); alter table sale set (distribute_by = shop, partitions = 2)
alter table shop alter id type bigint
B: insert into shop values (5000000000, 'big'); select code from shop where id in (7, 5000000000)
alter table sale drop constraint sale_price_check, alter price type numeric using price::numeric / 2, alter shop type bigint using 21 - shop
B: select n, price from sale where shop = 7
alter table sale alter shop type int using shop + 1
alter table sale alter shop type int using 1, alter n type int using n % 7
B: select count(*) from sale join shop on id = shop where id in (1, 2, 3, 20)
B: delete from shop where id = 3; select count(*) from sale
