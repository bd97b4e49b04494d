FROM docker.io/library/python:3.15-slim
COPY requirements.txt totals.py /app/
RUN pip install --no-cache-dir -r /app/requirements.txt
USER 1000
ENTRYPOINT ["python", "/app/totals.py"]
