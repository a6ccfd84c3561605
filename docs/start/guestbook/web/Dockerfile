FROM python:3-slim
RUN pip install pg8000
WORKDIR /app
COPY app.py .
CMD ["python3", "app.py"]
