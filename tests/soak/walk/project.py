"""The owner's project: PostgreSQL, a migration job, and a web server with a folder of uploads."""
import json
import shutil
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parents[2]
STACK = "shop"
IMAGE = "shoal.alt/walk-postgres:1"  # no registry is asked for such a name
PORT = 8080
VOLUMES = {"rows": "shop_db", "uploads": "shop_uploads_dir"}
SCHEMA = ("create extension if not exists amcheck; create table if not exists orders (n int primary key); "
          "create table if not exists bulk (t text)")


def service(command, volumes=(), **more):
    return {"image": IMAGE, "command": command, "volumes": list(volumes), **more}


def server(command, volumes, check, **more):
    health = {"test": check, "interval": "10s", "start_period": "2m", "start_interval": "500ms"}
    return service(command, volumes, restart="always", healthcheck=health,
                   deploy={"update_config": {"monitor": "1s"}}, **more)


@dataclass(frozen=True)
class Project:
    """Has a field for each thing that the owner edits."""
    folder: Path
    repository: Path
    version: int = 0
    setting: int = 0
    database: str = "db"
    uploads: str = "uploads"
    volumes_key: str = "volumes"
    migrator: str = "psql"

    @property
    def release(self):
        """As the application names it."""
        return f"{self.version} {self.setting}"

    def check_out(self):
        """Makes the folder, with the files that never change and without data."""
        shutil.copytree(HERE / "app", self.folder / "app")
        shutil.copy(SOURCE / "chaos/scenarios/disks/files/postgres-start.sh", self.folder / "app")
        (self.folder / "config").mkdir()
        (self.folder / self.uploads).mkdir()
        (self.folder / "password").write_text("walk\n")

    def save(self):
        (self.folder / "config/setting").write_text(f"{self.setting}\n")
        (self.folder / "compose.yaml").write_text(json.dumps(self._compose_file(), indent=2))

    def _compose_file(self):
        variables = {"PGHOST": "shop-db", "PGUSER": "postgres", "PGCONNECT_TIMEOUT": "5", "VERSION": str(self.version)}
        database = server(["sh", "/app/postgres-start.sh", "-c", "max_wal_size=64MB"], ["db:/data", "./app:/app:ro"],
                          "psql -h /tmp -c ''", container_name="shop-db", stop_signal="SIGINT")
        migrate = service([self.migrator, "-c", SCHEMA], environment=variables, restart="no",
                          depends_on={self.database: {"condition": "service_healthy"}})
        web = server(["httpd", "-f", "-p", str(PORT), "-h", "/app"],
                     [f"./{self.uploads}:/data", "./app:/app:ro", "./config:/config:ro"],
                     f"nc 127.0.0.1 {PORT} -e true", environment=variables, ports=[f"{PORT}:{PORT}"],
                     stop_signal="SIGKILL", depends_on={"migrate": {"condition": "service_completed_successfully"}})
        web[self.volumes_key] = web.pop("volumes")
        return {
            "name": STACK,
            "x-shoal": {"survive": True, "backup": {"repository": str(self.repository), "password-secret": "password"}},
            "services": {self.database: database, "migrate": migrate, "web": web},
            "volumes": {"db": {}},
            "secrets": {"password": {"file": "password"}},
        }
