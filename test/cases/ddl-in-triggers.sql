-- case: trigger-creates-table-during-insert
create table customer(id int primary key)
create function provision() returns trigger language plpgsql as $$ begin execute format('create table data%s(id int primary key, name text)', new.id); execute format('insert into data%s values (1, ''x'')', new.id); execute format('create index on data%s (lower(name))', new.id); perform 1 / (new.id - 4); return null; end $$; create trigger t after insert on customer for each row execute function provision()
insert into customer values (1), (2)
B: select * from data2
insert into customer values (3), (4)
B: select id, to_regclass('data3') from customer
