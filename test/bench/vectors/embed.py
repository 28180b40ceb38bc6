"""Embeds the lines of a text file with all-MiniLM-L6-v2, and writes the unit vectors as float32: embed.py INPUT OUTPUT."""

import sys

import numpy
from huggingface_hub import hf_hub_download
from onnxruntime import InferenceSession
from tokenizers import Tokenizer

MODEL = "Xenova/all-MiniLM-L6-v2"


def main(source: str, target: str) -> None:
    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    tokenizer.padding = None
    encoder = tokenizer.compile()
    session = InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"))
    with open(source, encoding="utf-8") as lines, open(target, "wb") as vectors:
        for line in lines:
            ids = numpy.array([encoder.encode(line.strip()).ids], dtype=numpy.int64)
            inputs = {"input_ids": ids, "attention_mask": numpy.ones_like(ids), "token_type_ids": numpy.zeros_like(ids)}
            pooled = session.run(None, inputs)[0][0].mean(axis=0)
            vectors.write((pooled / numpy.linalg.norm(pooled)).astype("<f4").tobytes())


main(*sys.argv[1:])
