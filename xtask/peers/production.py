"""The measurements of `cargo xtask bench production`; see docs/reference/production-benchmark.md.

Its argument and its output are those of `compare.py`.
"""

import resource
from dataclasses import replace
from pathlib import Path

import clickhouse
import compare
import environment

PACKAGES = [package for package in compare.PACKAGES if package != clickhouse.PACKAGE]
PACKAGES += ["psycopg2-binary==2.9.13", "PyYAML==6.0.5"]


def main() -> None:
    # These need the packages of the environment.
    import production_parts as parts
    from production_cluster import GIB, Cluster, Layout
    from production_data import Orders
    from production_isolation import isolation
    from session import heading, open_session

    # As in a container. The proxy needs six descriptors for each connection.
    _, descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    chart = Layout.of_chart()
    with open_session() as session:

        def cluster(people: int, layout: Layout) -> Cluster:
            orders = session.events * people // session.people
            dataset = Orders(Path(session.data), people, orders, session.seed, is_wide=True)
            return Cluster(session, dataset, layout)

        reload = session.reload or session.selects("load")
        on_chart = [parts.answers, parts.warm, isolation, parts.failover]
        selected = [part for part in on_chart if session.selects(part.__name__)]
        uses_chart = bool(selected) or session.selects("load")
        if uses_chart:
            with session.part("load"), cluster(session.people, chart).loaded(reload) as running:
                for part in selected:
                    heading(part.__name__)
                    with session.part(part.__name__):
                        part(session, running)

        people = min(session.people, parts.COMPARISON_SIZE)
        if session.selects("directory"):
            is_loaded = uses_chart and people == session.people
            layout = replace(chart, name="directory", has_bucket=False)
            with (
                session.part("directory"),
                cluster(people, chart).loaded(reload and not is_loaded) as on_bucket,
                cluster(people, layout).loaded(reload) as on_directory,
            ):
                parts.directory(session, on_bucket, on_directory)
        if session.selects("scaling"):
            worker = replace(chart.worker, replicas=parts.WORKER_COUNTS[0], memory_bytes=GIB)
            layout = replace(chart, name="scaling", shards=24, worker=worker)
            with session.part("scaling"), cluster(people, layout).loaded(reload) as running:
                parts.scaling(session, running)


if __name__ == "__main__":
    environment.enter(PACKAGES)
    main()
