image: {repository: tarn}
warehouses: {lake: "s3://bucket/lake"}
