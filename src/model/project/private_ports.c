#include "model/project/private_ports.h"

#include <stddef.h>

static const uint16_t databases[] = {
	5432,  6432,  26257,       /* PostgreSQL, PgBouncer, CockroachDB */
	3306,  33060,              /* MySQL */
	1433,  1521,  3050,        /* SQL Server, Oracle, Firebird */
	27017, 27018, 27019,       /* MongoDB */
	5984,  8529,  28015, 9042, /* CouchDB, ArangoDB, RethinkDB, Cassandra */
	7474,  7687,  8086,  8123, /* Neo4j, InfluxDB, ClickHouse */
	9200,  9300,  8983,  7700, /* Elasticsearch, Solr, Meilisearch */
	6333,  6334,  19530,       /* Qdrant, Milvus */
	2379,  2380,  2181,  0,    /* etcd, ZooKeeper */
};
static const uint16_t caches[] = { 6379, 26379, 11211, 0 }; /* Redis, memcached */
static const uint16_t queues[] = {
	5671, 5672,  15672,        /* RabbitMQ */
	9092, 9093,  9094,  29092, /* Kafka */
	4222, 1883,  61616,        /* NATS, MQTT, ActiveMQ */
	6650, 11300, 0,            /* Pulsar, beanstalkd */
};
static const uint16_t debuggers[] = {
	9229, 5858,  9222, /* Node.js, Chrome */
	5678, 5005,  9003, /* debugpy, Java, Xdebug */
	2345, 40000, 0,    /* Delve */
};

const char *private_port_kind(int64_t target)
{
	static const struct {
		const char *kind;
		const uint16_t *ports;
	} all[] = { { "a database", databases },
		    { "a cache", caches },
		    { "a queue", queues },
		    { "a debugger", debuggers } };

	for (size_t i = 0; i < sizeof all / sizeof *all; i++)
		for (const uint16_t *port = all[i].ports; *port; port++)
			if (*port == target)
				return all[i].kind;
	return NULL;
}

const char *port_choice_name(const struct json *port)
{
	return json_text(port, json_has(port, "PublishedPort") ? "PublishedPort" : "TargetPort");
}
